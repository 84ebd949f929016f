// Decides between the engine's image and the nodes' image of the same name.

export interface EngineImage {
  readonly id: string;
  /** In milliseconds since the epoch. */
  readonly created: number;
}

export interface NodeImage extends EngineImage {
  /** The engine's ID of the image that this is a copy of. */
  readonly origin: string | undefined;
}

/**
 * A copy follows the engine's tag, also back to an older image. One that the nodes have built, pulled or got from an
 * archive gives way only to a newer one, since the engine may hold a leftover of that name.
 */
export function chooseImage(engine: EngineImage, node: NodeImage | undefined): 'engine' | 'node' | 'same' {
  if (!node) return 'engine';
  if (engine.id === node.id || engine.id === node.origin) return 'same';
  return node.origin !== undefined || engine.created > node.created ? 'engine' : 'node';
}
