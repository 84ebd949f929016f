// What other components may import from machine/saved-cluster.
export const loadSaveCluster = () => import('./save.ts');
export const loadUpFrom = () => import('./start.ts');
export const loadSavedFile = () => import('./file.ts');
