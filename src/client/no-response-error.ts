/** No server answered: it is not there, or went away before the end. Whether it did what was asked nobody knows. */
export class NoResponseError extends Error {
  override name = 'NoAnswerError';
}
