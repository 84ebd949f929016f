// PostgreSQL with separate claims for its data and its WAL, under writes, segment switches and checkpoints.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../support/eventually.ts';
import type { Host } from '../support/hosts/host.ts';
import { postgresImageName } from '../support/hosts/workloads/postgres-image.ts';

export type StorageClass = 'standard' | 'sized';

/** `eventually` for attempts that start programs. */
export const patiently = <T>(attempt: () => Promise<T>): Promise<T> =>
  eventually(() => attempt().catch((error: unknown) => sleep(1000).then(() => Promise.reject(error))), {
    withinMs: 180_000,
  });

/** Each transaction changes three tables. The tokens are random, so later writes cannot stand in for lost rows. */
const SCHEMA = `update pg_database set datistemplate = false
drop database template0
drop database template1
create table counter as select 0 as n
create table ledger (id int primary key, token uuid default gen_random_uuid())
create table accounts as select generate_series(0, 499) as id, 0 as balance, repeat('x', 200) as padding
create procedure pay() language sql as 'update counter set n = n + 1; insert into ledger select n from counter; \
update accounts set balance = balance + 1 from counter where id = n * 37 % 500'`;

/** With so little WAL, a copy of it from another instant lacks the data's checkpoint. */
const SCRIPT = `httpd -p 8080 -h /etc
if ! test -d $PGDATA; then
  initdb --data-checksums --wal-segsize=1 --waldir=/wal/log --no-sync
  echo "$SCHEMA" | postgres --single -c exit_on_error=on postgres
fi
repeat() { while sleep 1; do echo "$1 \\watch $2" | psql >/dev/null 2>&1 || true; done; }
repeat 'call pay()' 0.1 &
repeat 'select pg_switch_wal() \\; checkpoint' 0.7 &
exec postgres -c cluster_name=$NAMESPACE -c jit=off -c shared_buffers=4MB -c log_checkpoints=off \
  -c checkpoint_warning=0 -c min_wal_size=2MB -c max_wal_size=2MB`;

const POSTGRES = {
  command: ['sh', '-ec', SCRIPT],
  env: [
    { name: 'SCHEMA', value: SCHEMA },
    { name: 'NAMESPACE', valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } } },
  ],
};

/** A StatefulSet "db" in a namespace of its own. Its hooks write to /tmp/hooks. */
export class Application {
  readonly operator: Host;
  readonly namespace: string;

  constructor(operator: Host, namespace: string) {
    this.operator = operator;
    this.namespace = namespace;
  }

  /** `classes` are those of the claims data-db-0 and wal-db-0. The pod moves if `node` is lost. */
  async deploy(node: string, classes: readonly StorageClass[], container: object = {}): Promise<void> {
    const labels = { app: 'db' };
    const annotations = {
      'skiff.dev/backup-before': 'echo before >>/tmp/hooks',
      'skiff.dev/backup-after': '["sh","-c","echo after >>/tmp/hooks"]',
    };
    const preference = { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] };
    const names = ['data', 'wal'].slice(0, classes.length);
    const volumeMounts = names.map((name) => ({ name, mountPath: `/${name}` }));
    const pod = {
      terminationGracePeriodSeconds: 1,
      affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] } },
      containers: [{ name: 'db', image: postgresImageName, command: ['sleep', '1d'], volumeMounts, ...container }],
    };
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '64Mi' } } };
    const spec = {
      selector: { matchLabels: labels },
      template: { metadata: { labels, annotations }, spec: pod },
      volumeClaimTemplates: names.map((name, i) => ({
        metadata: { name },
        spec: { ...claim, storageClassName: classes[i] },
      })),
    };
    await this.operator.sh(
      `kubectl create namespace ${this.namespace}; kubectl create -n ${this.namespace} --validate=false -f -`,
      JSON.stringify({ apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' }, spec }),
    );
    await patiently(() => this.kubectl('wait --for=condition=Ready pod/db-0'));
    assert.equal(await this.node(), node);
  }

  kubectl(args: string, input?: string): Promise<string> {
    return this.operator.sh(`timeout 90 kubectl -n ${this.namespace} ${args}`, input);
  }

  exec(script: string): Promise<string> {
    return this.kubectl('exec -i db-0 -- sh -e', script);
  }

  node(): Promise<string> {
    return this.kubectl('get pod db-0 -o jsonpath={.spec.nodeName}');
  }

  /** Shell patterns for the directories of the data and the WAL, whose prefix depends on the class. */
  async volumes(): Promise<string[]> {
    return (await this.kubectl('get pvc -o jsonpath={..volumeName}')).replaceAll('pvc-', '*-').split(' ');
  }

  /** Changes when an object is replaced or edited, or the container restarts. */
  fingerprint(): Promise<string> {
    const fields = '{.metadata.uid} {.metadata.generation} {.metadata.deletionTimestamp} {..restartCount} {.data}';
    return this.kubectl(
      `get pod/db-0 pvc/data-db-0 sts/db secret/token -o 'jsonpath={range .items[*]}${fields};{end}'`,
    );
  }

  async expectAfterHook(): Promise<void> {
    await patiently(async () => assert.notEqual(await this.exec('touch /tmp/hooks; tail -n1 /tmp/hooks'), 'before'));
  }
}

/** All rows that were acknowledged at some time. */
export interface Rows {
  readonly count: number;
  readonly digest: string;
}

const DIGEST = `md5(string_agg(token::text, '' order by id))`;

export class Database extends Application {
  override async deploy(node: string, classes: readonly StorageClass[], container: object = {}): Promise<void> {
    await super.deploy(node, classes, { ...POSTGRES, ...container });
    await patiently(async () => {
      const sql = 'select n > 3 and checkpoints_req > 1 from counter, pg_stat_bgwriter';
      assert.equal(await this.#query(sql), 't', 'the writers have not started');
    });
  }

  #query(sql: string): Promise<string> {
    return this.kubectl('exec -i db-0 -- psql -qtA -v ON_ERROR_STOP=1', sql);
  }

  /** Commits one more row, so no earlier backup has all of the result. Waits for a database that is starting. */
  async write(): Promise<Rows> {
    const answer = await patiently(() => this.#query(`call pay(); select count(*), ${DIGEST} from ledger`));
    const [count, digest = ''] = answer.split('|');
    return { count: Number(count), digest };
  }

  /** Waits until it takes writes, its tables agree, and it has `rows`. Without `later`, it may never have gone back. */
  async expectRows(rows: Rows, later?: Rows): Promise<void> {
    const has = ({ count, digest }: Rows) => `(select ${DIGEST} = '${digest}' from ledger where id <= ${count})`;
    const sql = `call pay(); select case
      when n <> (select count(*) from ledger) or n <> (select sum(balance) from accounts) then 'its tables disagree'
      when not ${has(rows)} then 'it lacks some of ${rows.count} acknowledged rows'
      when ${later ? has(later) : false} then 'it has not gone back'
      else 'right' end from counter`;
    await patiently(async () => assert.equal(await this.#query(sql), 'right')).catch(async (error: unknown) => {
      const { stdout } = await this.operator.attempt(
        `kubectl events -n ${this.namespace} | tail -n 6; kubectl logs -n ${this.namespace} db-0 --tail=8`,
      );
      throw new Error(`the database in ${this.namespace} is wrong: ${error}\n${stdout}`);
    });
  }

  /**
   * Starts a script on its node's host. It sets $pid to the postmaster, and defines the conditions `is_paused` and
   * `is_stopped`, and `await CONDITION`, which polls without starting a program because a pause is short.
   */
  get prelude(): string {
    return `pid=$(pgrep -of '^postgres -c cluster_name=${this.namespace} ')
      root=/sys/fs/cgroup/freezer file=freezer.state; test -d $root || root=/sys/fs/cgroup file=cgroup.events
      file=$(dirname $(grep -rlsx --include=cgroup.procs $pid $root))/$file
      is_paused() { read -rd '' state <$file || true; [[ $state =~ FROZEN|FREEZING|frozen\\ 1 ]]; }
      is_stopped() { ! test -e /proc/$pid; }
      exec 3<> <(:)
      await() { until $1; do ((SECONDS < 120)); read -rt 0.005 -u 3 || true; done; }`;
  }
}
