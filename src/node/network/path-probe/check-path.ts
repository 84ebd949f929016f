// Decides between the direct route and VXLAN for one pod CIDR. No I/O.

export type PathType = 'direct' | 'vxlan';

export interface PathTests {
  /** Whether the peer's agent answers on that path. Both nodes get the same result, so they choose the same path. */
  ping(path: PathType): Promise<boolean>;
  /** Whether the peer's kernel answers on the routes in use, which needs no agent. */
  isReachable(): Promise<boolean>;
}

/** Losses in a row, while the tunnel answers. They take longer than IPv6 needs to set up a link. */
const LOSSES_TO_LEAVE = 5;
/** Answers in a row. There are many, so that a lossy link does not flap. */
const ANSWERS_TO_RETURN = 20;
const LOSSES_TO_GIVE_UP = 3;

async function holds(times: number, test: () => Promise<boolean>): Promise<boolean> {
  for (let i = 0; i < times; i++) if (!(await test())) return false;
  return true;
}

/** Silence alone never ends a path that carries traffic: the peer's agent may be stopped, or of an older release. */
export async function checkPath(current: PathType, { ping, isReachable }: PathTests): Promise<PathType> {
  if (current === 'direct') {
    const onlyTunnelAnswers = async () => {
      const [direct, tunnel] = await Promise.all([ping('direct'), ping('vxlan')]);
      return tunnel && !direct;
    };
    return !(await ping('direct')) && (await holds(LOSSES_TO_LEAVE, onlyTunnelAnswers)) ? 'vxlan' : 'direct';
  }
  if (await holds(ANSWERS_TO_RETURN, () => ping('direct'))) return 'direct';
  // Strict reverse path filtering drops direct pings while the tunnel is in use, so a dead tunnel must make way.
  const isDead = async () => !(await ping('vxlan')) && !(await isReachable());
  return (await holds(LOSSES_TO_GIVE_UP, isDead)) ? 'direct' : 'vxlan';
}
