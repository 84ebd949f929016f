// A small operator for the tests of saved clusters. Its webhook defaults a Greeting, and its leader writes the status.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const token = readFileSync('/var/run/secrets/kubernetes.io/serviceaccount/token', 'utf8');
const LEASE = '/apis/coordination.k8s.io/v1/namespaces/operator/leases/leader';
const GREETINGS = '/apis/example.com/v1/greetings';
const identity = crypto.randomUUID();

async function api(path, patch) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/merge-patch+json' };
  const request = patch && { method: 'PATCH', body: JSON.stringify(patch) };
  const response = await fetch(`https://kubernetes.default.svc${path}`, { headers, ...request });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

createServer({ key: readFileSync('/tls/tls.key'), cert: readFileSync('/tls/tls.crt') }, async (request, response) => {
  const { apiVersion, kind, request: review } = await json(request);
  const patch = btoa(JSON.stringify([{ op: 'add', path: '/spec', value: { text: 'hello' } }]));
  const answer = { uid: review.uid, allowed: true, patchType: 'JSONPatch', patch };
  response.setHeader('content-type', 'application/json').end(JSON.stringify({ apiVersion, kind, response: answer }));
}).listen(8443);

// As in client-go, another's lease is respected for its whole duration.
const { spec } = await api(LEASE);
if (spec?.holderIdentity) await sleep(15_000);
await api(LEASE, { spec: { holderIdentity: identity } });
for (;;) {
  for (const { metadata, spec, status } of (await api(GREETINGS)).items)
    if (!status) await api(`${GREETINGS}/${metadata.name}`, { status: { said: spec.text } });
  await sleep(100);
}
