/** Values by their flag of `up`, such as "--server-flag tls-san". */
export type State = ReadonlyMap<string, readonly string[]>;

export const merged = (...states: readonly State[]): State => new Map(states.flatMap((state) => [...state]));
