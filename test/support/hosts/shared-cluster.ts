import { afterAll } from 'vitest';
import { SkiffCluster } from './skiff-cluster.ts';

/** For a suite's `beforeAll`. Returns the running cluster, without the workloads of earlier suites. */
export type BorrowCluster = () => Promise<SkiffCluster>;

const WORKLOADS = 'hpa,pdb,cronjob,job,deploy,rs,rc,ds,sts,pod,pvc,ingress,networkpolicy,quota,role,rolebinding,secret';
const except = (...names: string[]) => `--field-selector=${names.map((name) => `metadata.name!=${name}`).join()}`;

async function empty(cluster: SkiffCluster): Promise<void> {
  await cluster.kubectl(`delete ${WORKLOADS} --all --now`);
  await cluster.kubectl(
    `delete service,configmap,sa,event ${except('kubernetes', 'kube-root-ca.crt', 'default')} --wait=false`,
  );
  await cluster.kubectl(`delete namespace ${except('default', 'kube-system', 'kube-public', 'kube-node-lease')}`);
}

/**
 * One cluster for the suites of a test file, started with `flags` when the first one asks. Cluster-scoped objects and
 * settings stay, so a suite that changes those comes last.
 */
export function shareCluster(name: string, ...flags: string[]): BorrowCluster {
  let cluster: SkiffCluster | undefined;
  afterAll(() => cluster?.remove());
  return async () => {
    if (cluster) await empty(cluster);
    else {
      cluster = await SkiffCluster.create(name);
      await cluster.up(...flags);
    }
    return cluster;
  };
}
