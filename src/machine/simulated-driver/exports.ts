// What other components may import from machine/simulated-driver.
export const loadSimulatedUp = () => import('./up.ts');
