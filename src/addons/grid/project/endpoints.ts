import { errors } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { AddonEndpoint, EndpointRequest } from '../../../kube/component-base/addon-endpoint.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { batches, isFinished } from '../api/batch.ts';
import { type Account, accounts, type Invitation, type WorkerAccess } from '../api/endpoints.ts';
import { GROUP } from '../api/names.ts';
import type { AccountRecord } from '../storage/accounts.ts';
import { decodeParts } from './batch-files.ts';
import type { BatchRun } from './batch-run.ts';
import { type Project, ProjectFullError } from './project.ts';
import { resultPage } from './results.ts';
import { retryPage } from './retry-files.ts';

const MAX_ACCOUNTS = 10_000;
/** Clients lowercase the name before they hash it with the password. */
const ACCOUNT_NAME = /^[a-z0-9][a-z0-9._@+-]{0,63}$/;
const apiVersion = `${GROUP}/v1`;

/** How to reach the listener. Each throws with the reason if that is impossible. */
export interface Addresses {
  forVolunteers(): Omit<Invitation, 'password' | 'accountKey'>;
  forPods(): Omit<WorkerAccess, 'token'>;
}

export function accountEndpoints(project: Project, addresses: Addresses): AddonEndpoint[] {
  const view = (record: AccountRecord): Account => {
    const seen = project.lastSeen.get(record.name);
    const status = {
      ...project.scoreOf(record),
      revoked: !record.keyHash,
      lastSeen: seen ? formatTime(seen) : undefined,
    };
    const { name, uid, creationTimestamp } = record;
    return { apiVersion, kind: accounts.kind, metadata: { name, uid, creationTimestamp, resourceVersion: '' }, status };
  };
  const existing = (name: string) => {
    const record = project.accounts.get(name);
    if (!record) throw errors.notFound(accounts, name);
    return record;
  };
  const invite = (name: string): Account => {
    const invitation = { ...addresses.forVolunteers(), ...project.accounts.invite(name, project.clock.now()) };
    return { ...view(existing(name)), invitation };
  };
  const create = ({ body }: EndpointRequest): Account => {
    const name = isJsonObject(body) && isJsonObject(body.metadata) ? body.metadata.name : undefined;
    if (typeof name !== 'string' || !ACCOUNT_NAME.test(name))
      throw errors.badRequest('an account name has up to 64 lowercase letters, digits and "._@+-"');
    if (project.accounts.get(name)) throw errors.alreadyExists(accounts, name);
    if (project.accounts.list().length >= MAX_ACCOUNTS)
      throw errors.forbidden(accounts, name, `the grid has its maximum of ${MAX_ACCOUNTS} accounts`);
    return invite(name);
  };
  const revoke = async ({ name }: EndpointRequest) => {
    await project.revoke(existing(name));
    return view(existing(name));
  };
  const list = () => ({ apiVersion, kind: 'AccountList', metadata: {}, items: project.accounts.list().map(view) });
  return [
    { type: accounts, verb: 'list', handle: list },
    { type: accounts, verb: 'create', handle: create },
    { type: accounts, subresource: 'credentials', verb: 'create', handle: ({ name }) => invite(existing(name).name) },
    { type: accounts, verb: 'delete', handle: revoke },
  ];
}

export function batchEndpoints(project: Project, addresses: Addresses, client: Client): AddonEndpoint[] {
  const find = async ({ namespace, name }: EndpointRequest): Promise<BatchRun> => {
    const { metadata, status } = await client.resource(batches).get(namespace, name);
    const run = project.runs.get(metadata.uid);
    if (!run) throw errors.badRequest(status?.message ?? 'the batch has no files');
    return run;
  };
  const upload = async ({ namespace, name, body }: EndpointRequest) => {
    const parts = decodeParts(body);
    const batch = await client.resource(batches).get(namespace, name);
    if (batch.spec.cancelled || isFinished(batch.status?.phase)) throw errors.badRequest('the batch has ended');
    if (!(await project.disk.hasRoomFor(parts.reduce((sum, { size, offset }) => sum + size - offset, 0))))
      throw errors.forbidden(
        batches,
        name,
        "the server's disk is nearly full; free some space. Deleting a batch erases its results",
      );
    const run = await project.openBatch(batch).catch((error: unknown) => {
      throw error instanceof ProjectFullError ? errors.forbidden(batches, name, error.message) : error;
    });
    await run.addFiles(parts);
    return {};
  };
  const cursorOf = (request: EndpointRequest) => {
    const index = (parameter: string) => {
      const text = request.query.get(parameter) ?? '0';
      if (!/^\d{1,12}$/.test(text)) throw errors.badRequest(`${parameter} must be a whole number`);
      return Number(text);
    };
    return { input: index('input'), offset: index('offset') };
  };
  const results = async (request: EndpointRequest) => resultPage(await find(request), cursorOf(request));
  const retryFiles = async (request: EndpointRequest) => {
    const run = await find(request);
    if (!run.files.complete) throw errors.badRequest('the upload of the batch is incomplete; submit it again');
    if (run.active) throw errors.badRequest('the batch is running; wait for its end, or run "skiff grid cancel"');
    return retryPage(run, cursorOf(request));
  };
  const workers = async ({ namespace, name }: EndpointRequest): Promise<WorkerAccess> => {
    const { metadata, spec } = await client.resource(batches).get(namespace, name);
    if (spec.pods === 0) throw errors.badRequest('the batch takes no worker pods: spec.pods is 0');
    return { ...addresses.forPods(), token: project.workerToken(metadata.uid) };
  };
  const validator = async ({ namespace, name }: EndpointRequest): Promise<WorkerAccess> => {
    const { metadata, spec } = await client.resource(batches).get(namespace, name);
    if (!spec.validator) throw errors.badRequest('the batch takes no validator: it has no spec.validator');
    return { ...addresses.forPods(), token: project.validatorToken(metadata.uid) };
  };
  return [
    { type: batches, subresource: 'validator', verb: 'create', handle: validator },
    { type: batches, subresource: 'files', verb: 'create', handle: upload },
    { type: batches, subresource: 'files', verb: 'get', handle: retryFiles },
    { type: batches, subresource: 'results', verb: 'get', handle: results },
    { type: batches, subresource: 'workers', verb: 'create', handle: workers },
  ];
}
