import { expect, test } from 'vitest';
import { startFailure } from './start-failure.ts';

const crash = (reason: string, running: string) => `panic: ${reason}

goroutine 1 [running]:
${running}(0xc0001)
\tfile.go:267 +0x2e5

goroutine 2 [select]:
go.etcd.io/bbolt.(*DB).Begin()
`;

test.for([
  [crash('invalid freelist page: 0', 'go.etcd.io/bbolt.(*freelist).read'), true],
  ['level=warning msg="failed to load plugin" error="invalid database"\ncontainerd: failed to get metadata', true],
  [crash('no space left on device', 'go.etcd.io/bbolt.(*Tx).Commit'), false],
  [crash('nil pointer dereference', 'main.main'), false],
  ['', false],
] as const)('whether the output %j shows damage: %s', ([output, isDamaged]) => {
  expect(startFailure('it exited', output, '/data').includes('/data/root is damaged')).toBe(isDamaged);
});

test("quotes containerd's reason", () => {
  expect(startFailure('it exited', 'a warning\ncontainerd: failed to load TOML\n', '/data')).toBe(
    'containerd did not start: it exited (failed to load TOML); see /data/containerd.log',
  );
});
