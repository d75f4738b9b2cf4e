/** Removing an address or route that is already gone succeeds. The errno decides, and not the error's text. */
import { describe, expect, it, vi } from 'vitest'
import { ERRNO, hostError } from '../../../stack/host/host-error.ts'
import { LinkControl } from '../../../stack/host/netlink/links.ts'
import { LITTLE_ENDIAN, NLMSG_DONE, NLMSG_ERROR } from '../../../stack/host/netlink/netlink.ts'
import { PortCongestion } from '../../../stack/host/netlink/port-congestion.ts'
import { resetKernelConnections } from '../../../stack/host/netlink/socket-resets.ts'
import type { Shim } from '../../../stack/host/shim.ts'
import { KernelAddresses } from './kernel-addresses.ts'

const [SOCK_DIAG_BY_FAMILY, SOCK_DESTROY, RTM_GETROUTE] = [20, 21, 26]

/** A kernel that refuses requests of one type, and has one socket for each family. */
function refusing(refused: number, errno: number): Shim {
  const netlinkTalk = (_fd: number, request: Uint8Array, reply: Uint8Array): number => {
    const asked = new DataView(request.buffer, request.byteOffset)
    const type = request.length === 0 ? 0 : asked.getUint16(4, LITTLE_ENDIAN)
    const view = new DataView(reply.fill(0).buffer, reply.byteOffset)
    const answer = type === refused ? NLMSG_ERROR : type === SOCK_DIAG_BY_FAMILY ? type : NLMSG_DONE
    view.setUint32(0, 88, LITTLE_ENDIAN)
    view.setUint16(4, answer, LITTLE_ENDIAN)
    if (type !== 0) view.setUint32(8, asked.getUint32(8, LITTLE_ENDIAN), LITTLE_ENDIAN)
    if (type === refused) view.setInt32(16, -errno, LITTLE_ENDIAN)
    return 88
  }
  return { netlinkOpen: () => 3, fdClose: () => 0, netlinkTalk } as unknown as Shim
}

const refusal = (errno: number) => (): never => {
  throw hostError('remove ESRCH', errno)
}

describe.each<[string, number[], (errno: number) => unknown]>([
  [
    'a route that is looked up',
    [ERRNO.ENETUNREACH, ERRNO.EINVAL],
    errno => new LinkControl(refusing(RTM_GETROUTE, errno)).routes('10.0.0.1'),
  ],
  [
    'a connection that is reset',
    [ERRNO.ENOENT, ERRNO.ESTALE],
    errno => resetKernelConnections(refusing(SOCK_DESTROY, errno), '', {}),
  ],
  [
    'the route of a congestion control',
    [ERRNO.ESRCH],
    errno => {
      const congestion = new PortCongestion('10.0.0.1', 5201, 'reno')
      Object.assign(congestion, { copiedRoute: '' })
      congestion.remove({ request: refusal(errno) } as unknown as LinkControl)
    },
  ],
  [
    'a route to the stack',
    [ERRNO.ESRCH, ERRNO.ENODEV],
    errno => {
      const request = vi.fn()
      const control = { request } as unknown as LinkControl
      const kernel = new KernelAddresses(control, 1, false)
      const routes = new Map([['10.0.0.0/8', { source: '10.0.0.1', mtu: null }]])
      kernel.sync(control, { addresses: new Map(), routes })
      request.mockImplementation(refusal(errno))
      kernel.sync(control, { addresses: new Map(), routes: new Map() })
    },
  ],
])('%s', (_, gone, act) => {
  it.each(gone)('is gone with errno %i', errno => expect(() => act(errno)).not.toThrow())
  it('fails with another errno', () => expect(() => act(ERRNO.EIO)).toThrow('EIO'))
})
