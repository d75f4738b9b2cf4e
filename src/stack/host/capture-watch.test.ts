import { expect, test } from 'vitest'
import { hasCapture } from './capture-watch.ts'

/** Our socket has the inode 100, and is bound to the interface 2. */
const OURS = `sk               RefCnt Type Proto  Iface R Rmem   User   Inode
0000000012345678 3      3    0003   2     1 0      0      100
`

test.each([
  ['our own socket alone', '', false],
  ['a capture of the interface', '00000000aabbccdd 3      3    0003   2     1 0      0      101\n', true],
  ['a capture of all interfaces', '00000000aabbccdd 3      2    0003   0     1 0      0      101\n', true],
  ['a socket on another interface', '00000000aabbccdd 3      3    0003   3     1 0      0      101\n', false],
  [
    'a socket that is not bound yet',
    '00000000aabbccdd 2      3    0000   0     0 0      0      101\n',
    false,
  ],
  ['a socket for ARP only', '00000000aabbccdd 3      2    0806   2     1 0      0      101\n', false],
])('%s', (_name, row, isCaptured) => expect(hasCapture(OURS + row, 100)).toBe(isCaptured))
