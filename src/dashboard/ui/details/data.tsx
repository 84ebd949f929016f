import { Eye, EyeOff } from 'lucide-preact';
import { useState } from 'preact/hooks';
import { configmaps, type Secret, secrets } from '../../../api/core/v1.gen.ts';
import { isKind } from '../../../api/machinery/object-ref.ts';
import type { KubeObject } from '../../../api/machinery/resource.ts';
import { Card, Scroller } from '../components/layout.tsx';
import { FailureNotice } from '../components/states.tsx';
import { api, resourcePath } from '../data/cluster.ts';
import { useAsync } from '../data/use-async.ts';

function decode(base64: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(
      Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0)),
    );
  } catch {
    return `Binary data, in base64:\n${base64}`;
  }
}

const Value = ({ name, text }: { readonly name: string; readonly text: string }) => (
  <Scroller label={`Value of ${name}`} class="value">
    <pre>{text}</pre>
  </Scroller>
);

/** The watch carries no values, so this one is fetched when the user asks. */
function SecretEntry({ secret: { metadata }, name }: { readonly secret: Secret; readonly name: string }) {
  const [shown, setShown] = useState(false);
  const path = resourcePath(secrets, metadata.namespace ?? '', metadata.name);
  const { value, failure } = useAsync(
    async (signal) => (shown ? decode((await api<Secret>(path, { signal })).data?.[name] ?? '') : undefined),
    [shown, metadata.resourceVersion],
  );
  return (
    <div class="stack tight">
      <div class="row">
        <code>{name}</code>
        {!shown && <span class="muted">••••••••</span>}
        <button
          type="button"
          class="push"
          aria-label={`${shown ? 'Hide' : 'Reveal'} ${name}`}
          onClick={() => setShown(!shown)}
        >
          {shown ? <EyeOff size={15} /> : <Eye size={15} />}
          {shown ? 'Hide' : 'Reveal'}
        </button>
      </div>
      <FailureNotice failure={failure} />
      {value !== undefined && <Value name={name} text={value} />}
    </div>
  );
}

/** The entries of a ConfigMap or a Secret. */
export function Data({ object }: { readonly object: KubeObject }) {
  const entries = isKind(object, secrets)
    ? Object.keys(object.data ?? {}).map((name) => <SecretEntry key={name} secret={object} name={name} />)
    : isKind(object, configmaps) &&
      [
        ...Object.entries(object.data ?? {}),
        ...Object.entries(object.binaryData ?? {}).map(([name, value]) => [name, decode(value)] as const),
      ].map(([name, text]) => (
        <div key={name} class="stack tight">
          <code>{name}</code>
          <Value name={name} text={text} />
        </div>
      ));
  return entries ? <Card title="Data">{entries.length > 0 ? entries : <p class="muted">No entries.</p>}</Card> : null;
}
