import { type Labels, labelSelector, type Selector, SelectorError } from '../../api/labels.ts';
import type { LabelSelector } from '../../api/meta/v1.gen.ts';

/** Chooses pods by their namespaces and labels. */
export interface PodSelector {
  /** The same for selectors that say the same. */
  readonly key: string;
  /** Namespaces by name, and by their own labels; one of the two is enough. */
  readonly namespaces: ReadonlySet<string>;
  readonly namespaceSelector?: Selector;
  readonly selector: Selector;
  /** Leaves out pods that are being deleted. */
  readonly staying?: true;
}

/** What a selector looks at. */
export interface Selectable {
  readonly namespace: string;
  readonly labels: Labels | undefined;
  readonly leaving: boolean;
}

export function podSelector(
  options: Omit<PodSelector, 'key' | 'namespaces'> & { readonly namespaces: readonly string[] },
): PodSelector {
  const { namespaces, namespaceSelector, selector, staying } = options;
  const where = namespaceSelector ? `${namespaces.join()}|${textOf(namespaceSelector)}` : namespaces.join();
  return { ...options, namespaces: new Set(namespaces), key: `${where}:${textOf(selector)}${staying ? '' : '+'}` };
}

/** `labelsOf` gives a namespace's labels. */
export function selectsPod(
  { namespaces, namespaceSelector, selector, staying }: PodSelector,
  { namespace, labels, leaving }: Selectable,
  labelsOf: (namespace: string) => Labels | undefined,
): boolean {
  if (staying && leaving) return false;
  if (!namespaces.has(namespace) && !namespaceSelector?.matches(labelsOf(namespace))) return false;
  return selector.matches(labels);
}

const nothing = labelSelector(undefined);

/** The API server lets no selector pass that cannot be read; should one be there all the same, it selects nothing. */
export function readSelector(selector: LabelSelector | undefined): Selector {
  try {
    return labelSelector(selector);
  } catch (error) {
    if (error instanceof SelectorError) return nothing;
    throw error;
  }
}

/** "" would stand for everything as well as for nothing. */
const textOf = (selector: Selector): string => (selector.everything ? '*' : selector.toString());
