import { BUNDLE_VERSION } from '../api/resources.ts';

export interface Bundle {
  readonly version: string;
  /** The folder with one file per CRD. */
  readonly url: string;
  /** The SHA-256 of each file, by resource. */
  readonly checksums: Readonly<Record<string, string>>;
}

/**
 * The checksums are `sha256sum config/crd/standard/*` in the Go module sigs.k8s.io/gateway-api of this version, whose
 * contents Go's checksum database vouches for (h1:lKpJa5bGlraC/QeACvCpsHLdmO6y0iKfzVl6gzaFEYc=).
 */
export const STANDARD_BUNDLE: Bundle = {
  version: BUNDLE_VERSION,
  url: `https://raw.githubusercontent.com/kubernetes-sigs/gateway-api/${BUNDLE_VERSION}/config/crd/standard`,
  checksums: {
    backendtlspolicies: 'd9824b82db284bdea67d2eb0297952be51e0e7a394f02daef0d6f3fefa5d01c0',
    gatewayclasses: 'd32070cb6930273a07c5ca183135712b1918cc140c6d9b6cef441cdf0e562345',
    gateways: '905c89d8fefaab9088bf9d0a8d47ebd7ec4e653a914d4bfaa575a7716f07a828',
    grpcroutes: 'a96b307008290c194ad346f9bb9346dd560c12e4d4e7dfbdbe7d2fb5e812d62e',
    httproutes: 'a89d17ff5ed060fa0eac015524f9252bb291f616412c13ac8cb952ed9c25c5ad',
    listenersets: 'b81f1771dcd96dfb3bb500e07dafef79a2aa58c4a9b4b366d54ca29e8ecccb5e',
    referencegrants: 'ff8db85aaacc91fb4096975afb5782540572bf2f04842a258094cd7f50c7f38a',
    tcproutes: '5d2891484c870865e9ae61402b412a8b81eea381fbb71fdc56406e533c9643f1',
    tlsroutes: 'b9277b755ee0f33dd245d3497ba842922ff2e2efe5070b0911e58d072d55ed9c',
    udproutes: 'a552a9aa3726367c392000a45d13e6ba07985117a5e6826364640bedfeb5e922',
  },
};
