import { useState } from 'preact/hooks';
import { Card, PageHeader, Tabs } from '../components/layout.tsx';
import { Explanation } from '../components/states.tsx';
import { info, namespace } from '../data/cluster.ts';
import { pageHref, param, setParams } from '../data/location.ts';

interface Field {
  readonly name: string;
  readonly label: string;
  readonly example: string;
  readonly optional?: boolean;
  readonly multiline?: boolean;
}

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
    fields: [
      { name: 'source', label: 'Source', example: 'client, shop/client or 203.0.113.7' },
      { name: 'destination', label: 'Destination', example: 'svc/web or pod/shop/web-0' },
      { name: 'port', label: 'Port', example: '80, http or 53/udp' },
    ],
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
  const [asked, setAsked] = useState(0);
  if (!question) return null;
  const { id, title, fields } = question;
  const scope = namespace.value || info.value?.namespace;
  const values = Object.fromEntries(fields.map(({ name }) => [name, param(name)]));
  const submit = (event: SubmitEvent & { currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    setParams(
      Object.fromEntries([...new FormData(event.currentTarget)].map(([name, value]) => [name, String(value).trim()])),
    );
    setAsked(asked + 1);
  };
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
        <form class="form" onSubmit={submit}>
          {fields.map(({ name, label, example, optional, multiline }) => {
            const props = { name, placeholder: example, required: !optional, defaultValue: values[name] };
            return (
              <label key={name} for={name} class={multiline ? 'field wide' : 'field'}>
                {label}
                {multiline ? <textarea id={name} rows={3} {...props} /> : <input id={name} {...props} />}
              </label>
            );
          })}
          <button type="submit" class="primary">
            Explain
          </button>
        </form>
        {fields.every(({ name, optional }) => optional || values[name]) && (
          <Explanation route={`explain/${id}`} body={{ ...values, namespace: scope }} version={asked} />
        )}
      </Card>
    </>
  );
}
