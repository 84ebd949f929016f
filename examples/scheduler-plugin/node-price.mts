// A scheduler plugin: prefers cheap nodes, and filters out nodes above a pod's maximum price.
import type { NodeInfo, PluginFactory } from 'skiff/scheduler';

interface Args {
  /** Node label that holds the price. A node without it costs 0. */
  readonly label?: unknown;
}

/** Pod annotation that holds the maximum price. */
const MAX_PRICE = 'example.com/max-price';

const nodePrice: PluginFactory<Args> = ({ label } = {}) => {
  if (typeof label !== 'string') throw new Error('args.label must name the node label that holds the price');
  const priceOf = ({ node }: NodeInfo) => Number(node?.metadata.labels?.[label]) || 0;
  return {
    // Rejected pods are requeued on these events, and when the pod itself changes.
    events: ['Node/Add', 'Node/UpdateLabel'],
    preFilter(state, { pod }) {
      const text = pod.metadata.annotations?.[MAX_PRICE];
      if (text === undefined) return 'Skip';
      if (Number.isNaN(Number(text)))
        return { code: 'UnschedulableAndUnresolvable', reasons: [`${MAX_PRICE} is not a number`] };
      state.write(MAX_PRICE, Number(text));
      return undefined;
    },
    filter(state, _pod, node) {
      if (priceOf(node) <= (state.read<number>(MAX_PRICE) ?? Infinity)) return undefined;
      // Unresolvable: preemption cannot lower the price.
      return { code: 'UnschedulableAndUnresolvable', reasons: ['node(s) were too expensive'] };
    },
    score(_state, _pod, nodes, scores) {
      scores.set(nodes.map(priceOf));
    },
    // Scores are 0 for the most expensive node, 100 for a free one.
    normalize(scores) {
      const highest = scores.reduce((a, b) => Math.max(a, b), 0);
      scores.set(scores.map((price) => (highest === 0 ? 100 : 100 * (1 - price / highest))));
    },
  };
};

export default nodePrice;
