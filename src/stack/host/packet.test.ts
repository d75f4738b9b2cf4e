import { describe, expect, it } from 'vitest'
import { openPacketSocket } from './packet.ts'
import type { Shim } from './shim.ts'

describe('host/packet', () => {
  it('a shim that was built before there were packet sockets is named as the reason', () => {
    expect(() => openPacketSocket({} as Shim, { name: 'eth0', mac: '02:00:00:00:00:01' })).toThrow(
      expect.objectContaining({
        code: 'ERR_SHIM_MISSING',
        hint: expect.stringContaining('scripts/build-shim'),
      }),
    )
  })
})
