import { Card, PageHeader, Tabs } from '../components/layout.tsx';
import { type Field, QuestionForm, trafficFields } from '../components/question-form.tsx';
import { info, namespace } from '../data/cluster.ts';
import { pageHref } from '../data/location.ts';

interface Question {
  readonly id: string;
  readonly tab: string;
  readonly title: string;
  readonly skiffOnly?: boolean;
  readonly fields: readonly Field[];
}

const QUESTIONS: readonly Question[] = [
  {
    id: 'pod',
    tab: 'Scheduling',
    title: 'Why is a pod Pending, or on its node?',
    fields: [{ name: 'name', label: 'Pod', example: 'web-0' }],
  },
  {
    id: 'traffic',
    tab: 'Connection',
    title: 'Which NetworkPolicy allows or blocks a connection?',
    fields: trafficFields(),
  },
  {
    id: 'route',
    tab: 'Route',
    title: 'Which Ingress or Gateway rule serves a URL?',
    skiffOnly: true,
    fields: [
      { name: 'url', label: 'URL', example: 'http://web.localhost/api' },
      { name: 'method', label: 'Method', example: 'GET', optional: true },
      { name: 'headers', label: 'Headers, one per line', example: 'X-Version: 2', optional: true, multiline: true },
    ],
  },
  {
    id: 'denied',
    tab: 'Denied request',
    title: 'Why was a request denied, and what would allow it?',
    fields: [
      {
        name: 'message',
        label: 'Error message',
        example: 'pods is forbidden: User "ci" cannot list resource "pods" in API group "" …',
        multiline: true,
      },
    ],
  },
];

export function ExplainPage({ args }: { readonly args: readonly string[] }) {
  const questions = QUESTIONS.filter(({ skiffOnly }) => !skiffOnly || info.value?.isSkiff);
  const question = questions.find(({ id }) => id === args[0]) ?? questions[0];
  if (!question) return null;
  const { id, title, fields } = question;
  const scope = namespace.value || info.value?.namespace;
  return (
    <>
      <PageHeader title="Explain" subtitle="The answers of skiff explain, computed from the cluster as it is now." />
      <Tabs
        label="Questions"
        tabs={questions.map((one) => ({
          title: one.tab,
          href: pageHref(['explain', one.id]),
          current: one === question,
        }))}
      />
      <Card title={title} actions={id !== 'route' && <span class="muted">Namespace {scope}</span>}>
        <QuestionForm topic={id} fields={fields} namespace={scope} />
      </Card>
    </>
  );
}
