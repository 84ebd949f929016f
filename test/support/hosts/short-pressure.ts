/** A kubelet configuration with which a node takes pods again at once after a shortage, and not five minutes later. */
export const SHORT_PRESSURE =
  '{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, evictionPressureTransitionPeriod: 1s}';
