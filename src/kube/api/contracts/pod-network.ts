/** A Node has this condition only while it refuses pods an address. The message is "CAUSE. REMEDY". */
export const POD_NETWORK_CONDITION = 'PodNetworkUnavailable';
