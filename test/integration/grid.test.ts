import { hash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { batches } from '../../src/addons/grid/api/batch.ts';
import { accounts } from '../../src/addons/grid/api/endpoints.ts';
import { gatherResults } from '../../src/addons/grid/commands/results.ts';
import { setAddon } from '../../src/addons/manager/commands.ts';
import { configmaps, pods, secrets } from '../../src/kube/api/core/v1.gen.ts';
import { rolebindings } from '../../src/kube/api/rbac/v1.gen.ts';
import { createHttpClient } from '../../src/kube/client/http/http-client.ts';
import { loadKubeconfig } from '../../src/kube/client/http/kubeconfig.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { createCertificate, generateKey, privateKeyPem } from '../../src/lib/x509/x509.ts';
import { startCluster } from '../../src/testing/cluster/index.ts';
import { gridUser, readFiles, writeFiles } from '../support/grid-fixture.ts';
import { httpCall, Volunteer } from '../support/grid-volunteer.ts';

const dir = mkdtempSync(join(tmpdir(), 'skiff-grid-test-'));
const cluster = await startCluster({ addons: ['grid'], https: true });
const config = loadKubeconfig(join(writeFiles(dir, { kubeconfig: cluster.https?.kubeconfig ?? '' }), 'kubeconfig'));
const connect = (impersonate?: string) =>
  createHttpClient({ config, userAgent: 'test', clock: realClock, impersonate });
const client = connect();
const api = client.resource(batches);
const grid = gridUser(client, dir);
const upper = (input: Buffer) => input.toString().toUpperCase();
let serial = 0;
const invite = () => grid.invite(`volunteer-${++serial}`);

async function firstTask(volunteer: Volunteer) {
  const [task] = await volunteer.rpc({ seconds: 1 });
  if (!task) throw new Error(`no task: ${volunteer.lastReply}`);
  return task;
}

afterEach(async () => {
  await api.deleteCollection('default');
  const idle = await invite();
  await expect.poll(() => idle.rpc({}).then(() => idle.lastReply)).toContain('<next_rpc_delay>60<');
});

afterAll(async () => {
  await client.close();
  await cluster.stop();
  rmSync(dir, { recursive: true });
});

describe('a batch', () => {
  test('outvotes a wrong result, credits the others, and keeps their credit after it is deleted', async () => {
    const large = 'x'.repeat(2_500_000);
    await grid.submit('words', { 'a.txt': 'one', 'deep/é b': 'two', empty: '', large }, { maxOutput: '4Mi' });
    const [liar, first, second] = [await grid.invite('liar'), await grid.invite('first'), await grid.invite('second')];
    expect(await liar.work(() => 'wrong')).toBe(4);
    expect(await first.work(upper)).toBe(4);
    expect((await grid.results('words')).files).toEqual({});
    expect(await second.work(upper)).toBe(4);
    const files = { 'a.txt': 'ONE', 'deep/é b': 'TWO', empty: '', large: large.toUpperCase() };
    expect(await grid.results('words')).toEqual({ files, failures: [] });
    await expect
      .poll(() => grid.status('words'))
      .toMatchObject({
        phase: 'Succeeded',
        progress: '4/4',
        accounts: [
          { name: 'first', credit: 4, invalid: 0 },
          { name: 'liar', credit: 0, invalid: 4 },
          { name: 'second', credit: 4, invalid: 0 },
        ],
        conditions: [
          { type: 'Complete', status: 'True' },
          { type: 'Failed', status: 'False' },
        ],
      });
    await api.delete('default', 'words');
    await grid.submit('words', { a: 'again' }, { quorum: 1 });
    await first.work(upper);
    await expect.poll(() => grid.status('words')).toMatchObject({ phase: 'Succeeded' });
    await first.rpc({});
    expect(first.lastReply).toContain('<user_total_credit>5<');
  });

  test('accepts numbers within the tolerance', async () => {
    await grid.submit('pi', { a: '' }, { relativeTolerance: 1e-6 });
    for (const output of ['pi=3.15\n', 'pi=3.1415926\n', 'pi=3.1415927\r\n']) await (await invite()).work(() => output);
    expect((await grid.results('pi')).files).toEqual({ a: 'pi=3.1415926\n' });
  });

  test("fails an input after maxFailures, with the volunteer's message as plain text", async () => {
    await grid.submit('broken', { a: '' }, { quorum: 1, maxFailures: 2 });
    const volunteer = await invite();
    await volunteer.rpc({ reports: [await firstTask(volunteer)] });
    await volunteer.rpc({ reports: [{ ...(await firstTask(volunteer)), error: '\x1b[2Jout of <b>luck</b>\n' }] });
    expect((await grid.results('broken')).failures).toEqual([{ name: 'a', message: '[2Jout of <b>luck</b>' }]);
  });

  test('goes only to hosts with its platform and memory', async () => {
    await grid.submit('arm', { a: '' }, { memory: '4Gi' }, { platform: 'linux/arm64' });
    const volunteer = await invite();
    for (const [host, reason] of [
      [{}, 'there is no program for linux/amd64'],
      [{ platform: 'windows_x86_64' }, 'there is no program for windows/amd64'],
      [{ platform: 'sparc-sun-solaris' }, "there is no program for the host's platform"],
      [{ platform: 'aarch64-unknown-linux-gnu', memory: 2 ** 32 }, 'needs 4096Mi of memory and the host has 3687Mi'],
    ] as const) {
      Object.assign(volunteer.host, host);
      expect(await volunteer.rpc({ seconds: 1 })).toEqual([]);
      expect(volunteer.lastReply).toContain(reason);
    }
    volunteer.host.memory = 2 ** 33;
    expect(await volunteer.rpc({ seconds: 1 })).toHaveLength(1);
  });

  test('resends a lost task, and aborts it when cancelled', async () => {
    await grid.submit('long', { a: '', b: '' });
    const volunteer = await invite();
    const task = await firstTask(volunteer);
    volunteer.held.clear();
    expect(await volunteer.rpc({})).toEqual([task]);
    const patch = (spec: object) => api.patch('default', 'long', { type: 'merge', body: { spec } });
    await expect(patch({ quorum: 1 })).rejects.toThrow('is immutable');
    await patch({ cancelled: true });
    await expect.poll(() => grid.status('long')).toMatchObject({ phase: 'Cancelled', running: 0 });
    expect(await volunteer.rpc({ seconds: 60 })).toEqual([]);
    expect(volunteer.lastReply).toContain(`<result_abort>\n<name>${task.name}<`);
    await expect(patch({ cancelled: false })).rejects.toThrow('cannot be resumed');
  });

  test('does not overwrite other files with its results', async () => {
    await grid.submit('copy', { a: 'new' }, { quorum: 1 });
    await (await invite()).work(upper);
    const target = { namespace: 'default', name: 'copy', dir: writeFiles(join(dir, 'taken'), { a: 'mine' }) };
    await expect(gatherResults(client, target)).rejects.toThrow('exists with other contents');
    expect(readFiles(target.dir)).toEqual({ a: 'mine' });
    await gatherResults(client, { ...target, overwrite: true });
    expect(await gatherResults(client, target)).toEqual({ results: 1, failures: [] });
    expect(readFiles(target.dir)).toEqual({ a: 'NEW' });
  });

  test.each([
    [{ maxOutput: '2Gi' }, 'at most 1Gi'],
    [{ maxOutput: '17Mi', absoluteTolerance: 1 }, 'at most 16Mi'],
    [{ deadlineSeconds: 30 }, 'shorter than the deadline'],
    [{ quorum: 1, relativeTolerance: 1e-9 }, 'needs a quorum of at least 2'],
    [{ quorum: 0 }, 'greater than or equal to 1'],
  ])('is refused with %j', (spec, message) => expect(grid.submit('bad', { a: '' }, spec)).rejects.toThrow(message));

  test('refuses uploads that are out of order or escape the results folder', async () => {
    await api.create('default', { metadata: { name: 'raw' }, spec: { platforms: ['any'], inputs: 2 } });
    const send = (role: string, name: string, more = {}) =>
      api.createSubresource('default', 'raw', 'files', {
        parts: [{ role, name, size: 1, offset: 0, data: 'eA==', ...more }],
      });
    await expect(send('input', 'a')).rejects.toThrow('programs first');
    await expect(send('program', 'linux/arm')).rejects.toThrow('not in spec.platforms');
    await send('program', 'any');
    for (const name of ['../a', '/a', 'a//b']) await expect(send('input', name)).rejects.toThrow('not a relative path');
    await expect(send('input', 'a', { size: 0 })).rejects.toThrow('longer than the file');
    await expect(send('input', 'a', { size: 9, offset: 4 })).rejects.toThrow('does not continue');
    await expect(send('input', 'a', { data: '!!!!' })).rejects.toThrow('base64');
    await send('input', 'b');
    await expect(send('input', 'b')).rejects.toThrow('ascending order');
    await send('input', 'c');
    await expect(send('input', 'd')).rejects.toThrow('all its files');
  });
});

describe('a volunteer', () => {
  test('looks its key up with name and password, and loses it when revoked', async () => {
    const { invitation } = await client.resource(accounts).create('', { metadata: { name: 'ada@example.org' } });
    const { loopbackUrl = '', password, accountKey = '' } = invitation ?? {};
    const lookUp = async (name: string, secret = password) => {
      const query = new URLSearchParams({ email_addr: name, passwd_hash: hash('md5', `${secret}ada@example.org`) });
      return (await httpCall(`${loopbackUrl}lookup_account.php?${query}`)).body.toString();
    };
    expect(await lookUp('Ada@example.org')).toContain(`<authenticator>${accountKey}<`);
    expect(await lookUp('ada@example.org', 'guess')).toContain('<error_num>-206<');
    expect(await lookUp('other')).toContain('<error_num>-206<');

    await grid.submit('revoked', { a: 'x', b: 'y' });
    const ada = new Volunteer(loopbackUrl, accountKey);
    const done = await firstTask(ada);
    await ada.upload(done, 'X');
    await ada.rpc({ reports: [done] });
    const running = await firstTask(ada);
    await client.resource(accounts).delete('', 'ada@example.org');
    expect((await httpCall(running.inputUrl)).status).toBe(404);
    expect(await ada.rpc({ seconds: 60 })).toEqual([]);
    expect(ada.lastReply).toContain('not valid');
    await (await invite()).work(upper);
    expect((await grid.results('revoked')).files).toEqual({});
  });

  test("can neither read, upload nor report another account's task", async () => {
    await grid.submit('private', { a: 'secret', b: 'other' }, { quorum: 1 });
    const [owner, other] = [await invite(), await invite()];
    const [task, own] = [await firstTask(owner), await firstTask(other)];
    expect((await httpCall(own.inputUrl.replace('_1?', '_0?'))).status).toBe(404);
    for (const name of [task.name, '../../grid-keys.json'])
      expect(await other.upload({ ...own, name }, 'forged')).toContain('<status>-1<');
    await other.rpc({ reports: [{ name: task.name, error: 'forged' }] });
    expect((await httpCall(task.inputUrl, undefined, { headers: { range: 'bytes=2-' } })).body.toString()).toBe('cret');
    await owner.upload(task, 'first');
    expect(await owner.upload(task, 'a later one')).toContain('<file_size>5<');
    await owner.rpc({ reports: [task, task] });
    expect((await grid.results('private')).files).toEqual({ a: 'first' });
  });

  test('cannot upload more than the limit, or than it announced', async () => {
    await grid.submit('small', { a: '' }, { quorum: 1, maxOutput: '10' });
    const volunteer = await invite();
    const task = await firstTask(volunteer);
    expect(await volunteer.upload(task, 'x'.repeat(11))).toContain('larger than maxOutput (10)');
    expect(await volunteer.upload(task, 'x'.repeat(11), 5)).toContain('announced size');
    expect(await volunteer.upload(task, 'xx', 5)).toContain('announced size');
    expect(await volunteer.upload(task, 'whole')).toContain('<status>0<');
  });

  test('holds a bounded number of tasks, however many hosts it claims', async () => {
    const inputs = Object.fromEntries(Array.from({ length: 1100 }, (_, i) => [i, '']));
    await grid.submit('many', inputs);
    const { url, key } = await invite();
    const counts: number[] = [];
    for (let host = 0; host < 34; host++) counts.push((await new Volunteer(url, key).rpc({ seconds: 1e9 })).length);
    expect(counts).toEqual([...Array(32).fill(32), 0, 0]);
  });

  test('gets errors for malformed requests, and entities are not expanded', async () => {
    const volunteer = await invite();
    const post = (body: string) => httpCall(`${volunteer.url}scheduler`, body);
    const valid = volunteer.requestXml({});
    const withEntity = `<!DOCTYPE r [<!ENTITY key "${volunteer.key}">]>${valid.replace(volunteer.key, '&key;')}`;
    expect((await post(withEntity)).body.toString()).toContain('not valid');
    expect((await post(valid.slice(0, -30))).status).toBe(400);
    expect((await post(valid.replace('<hostid>', '<a>'.repeat(20)))).status).toBe(400);
    expect((await post(valid.padEnd(2 ** 21 + 1))).status).toBe(413);
    expect((await httpCall(`${volunteer.url}api/v1/secrets`)).status).toBe(404);
  });

  test('is slowed down by the size of its requests, and others are not', async () => {
    const [flooder, other] = [await invite(), await invite()];
    const large = `${flooder.requestXml({})}<!--`.padEnd(2 ** 21);
    // A refused request can lose its connection before it has read the answer.
    const post = () => httpCall(`${flooder.url}scheduler`, large).then(({ status }) => status, String);
    expect(await post()).toBe(200);
    await expect.poll(post).toBe(503);
    await other.rpc({});
    expect(other.lastReply).toContain('<user_name>');
  });

  test('is sent HTTPS links unless it is on loopback', async () => {
    const { url } = await invite();
    const page = async (host: string) => (await httpCall(url, undefined, { headers: { host } })).body.toString();
    expect(await page('127.0.0.1:6481')).toContain('href="http://127.0.0.1:6481/scheduler"');
    expect(await page('grid.example.org')).toContain('href="https://grid.example.org/scheduler"');
    expect(await page('"><script>')).toBe('the Host header is invalid\n');
  });
});

describe('permissions', () => {
  const submitter = connect('submitter');
  const admin = connect('namespace-admin');
  beforeAll(async () => {
    for (const [user, role] of [
      ['submitter', 'skiff:grid:submit'],
      ['namespace-admin', 'cluster-admin'],
    ]) {
      const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: role };
      await client
        .resource(rolebindings)
        .create('default', { metadata: { name: user }, roleRef, subjects: [{ kind: 'User', name: user }] });
    }
  });
  afterAll(() => Promise.all([submitter.close(), admin.close()]));

  test('a submitter reaches only its namespace, and gains no pods', async () => {
    const user = gridUser(submitter, dir);
    await user.submit('own', { a: '' });
    expect((await user.results('own')).files).toEqual({});
    await expect(user.invite('friend')).rejects.toThrow('forbidden');
    await expect(submitter.raw('/apis/grid.skiff.dev/v1/namespaces/other/batches/own/results')).rejects.toThrow(
      'forbidden',
    );
    await expect(admin.raw('/apis/grid.skiff.dev/v1/namespaces/default/accounts')).rejects.toMatchObject({ code: 404 });
    await user.submit('declared', { a: '' }, { pods: 2 });
    expect((await client.resource(pods).list('default')).items).toEqual([]);
  });

  test('a submission whose worker pods cannot be created leaves no batch', async () => {
    await expect(grid.submit('pods', { a: '' }, { pods: 2 }, { image: 'worker' })).rejects.toThrow(
      'pods cannot reach 127.0.0.1',
    );
    expect((await api.list('default')).items).toEqual([]);
  });
});

describe('the listener', () => {
  const settings = (data: object) =>
    client
      .resource(configmaps)
      .patch(
        'kube-system',
        'skiff-grid',
        { type: 'apply', body: { metadata: { name: 'skiff-grid' }, data } },
        { fieldManager: 'test' },
      );
  const invitation = async () =>
    (await client.resource(accounts).create('', { metadata: { name: `volunteer-${++serial}` } })).invitation;
  const status = (url: string, ca: string | undefined, servername?: string) =>
    new Promise((resolve, reject) =>
      get(url, { ca, servername, agent: false }, (response) => resolve(response.resume().statusCode)).on(
        'error',
        reject,
      ),
    );

  test('serves HTTPS with its own CA or a given certificate, and reports invalid settings', async () => {
    const { url = '', certificateAuthority } = (await invitation()) ?? {};
    expect(await status(url, certificateAuthority)).toBe(200);
    await expect(httpCall(url.replace('https', 'http'))).rejects.toThrow();

    await settings({ url: 'http://grid.example.org' });
    await expect.poll(() => invitation().catch(String)).toEqual(expect.stringContaining('url must be https://HOST'));
    expect(await status(url, certificateAuthority)).toBe(200);

    const { publicKey, privateKey } = generateKey();
    const cert = createCertificate({
      subject: { commonName: 'grid', organizations: [] },
      publicKey,
      signingKey: privateKey,
      notBefore: Date.now() - 60_000,
      notAfter: Date.now() + 600_000,
      usages: ['digital signature'],
      names: { dns: ['grid.example.org'] },
    });
    const stringData = { 'tls.crt': cert, 'tls.key': privateKeyPem(privateKey) };
    await client.resource(secrets).create('kube-system', { metadata: { name: 'skiff-grid-tls' }, stringData });
    await settings({ url: 'https://grid.example.org' });
    await expect.poll(() => invitation().catch(String)).toMatchObject({ url: 'https://grid.example.org/' });
    expect(await status(url, cert, 'grid.example.org')).toBe(200);
    expect(await status(url, certificateAuthority)).toBe(200);
  });

  test('limits strangers by address, without locking accounts out', async () => {
    const volunteer = await invite();
    const replies = await Promise.all(Array.from({ length: 200 }, () => httpCall(volunteer.url)));
    expect(replies.map(({ status }) => status)).toContain(503);
    await volunteer.rpc({});
    expect(volunteer.lastReply).toContain('<user_name>');
  });
});

test('a batch whose files are gone fails with the reason, and does not start over', async () => {
  await grid.submit('lost', { a: '' });
  await expect.poll(() => grid.status('lost')).toMatchObject({ phase: 'Running' });
  // A test cluster's grid directory ends with the add-on.
  await setAddon(client, 'grid', 'disabled', realClock);
  await expect(client.resource(accounts).list('')).rejects.toMatchObject({ code: 404 });
  await setAddon(client, 'grid', 'enabled', realClock);
  await expect.poll(() => grid.status('lost')).toMatchObject({ phase: 'Failed' });
  await expect(grid.results('lost')).rejects.toThrow('they are not on this server');
});
