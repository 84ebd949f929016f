/** The name of the sandbox image; the version is of its contents. */
export const pauseImage = 'localhost/skiff/pause:1';
