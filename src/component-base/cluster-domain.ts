export const clusterDomain = 'cluster.local';
