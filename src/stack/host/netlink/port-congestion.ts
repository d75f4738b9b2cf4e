/**
 * Makes the new TCP connections to one address and port start with a congestion control. A rule leads them to a table
 * of their own, which holds a copy of the address's route with `congctl`. No other connection is affected.
 */
import { addressBytes } from '../../base/address/address.ts'
import { IPPROTO_TCP } from '../../base/wire.ts'
import { HostErrnoError } from '../host-error.ts'
import type { LinkControl } from './links.ts'
import { LITTLE_ENDIAN, NetlinkWriter, NLM_F_ACK, NLM_F_CREATE } from './netlink.ts'
import { encodeTableRouteDelete, routeWithCongestion } from './route-congestion.ts'
import { familyOf } from './rtnetlink.ts'

const [RTM_NEWRULE, RTM_DELRULE, RULE_HEADER_SIZE, FR_ACT_TO_TBL] = [32, 33, 12, 1]
const [FRA_DST, FRA_PRIORITY, FRA_TABLE, FRA_IP_PROTO, FRA_DPORT_RANGE] = [1, 6, 15, 22, 24]
/** The table of port 0. Each port has its own. */
const FIRST_TABLE = 0x7075_0000

export class PortCongestion {
  private readonly address: string
  private readonly port: number
  private readonly congestion: string
  /** The route that the table has a copy of; undefined while the table is empty. */
  private copiedRoute: string | undefined
  private hasRule = false

  constructor(address: string, port: number, congestion: string) {
    this.address = address
    this.port = port
    this.congestion = congestion
  }

  /** Takes effect. Call it again to follow a change of the address's route. */
  apply(control: LinkControl): void {
    if (!this.hasRule) this.changeRule(control, RTM_NEWRULE)
    this.hasRule = true
    const message = control.routes(this.address)[0]?.message
    if (message === this.copiedRoute) return
    this.removeRoute(control)
    if (message === undefined) return
    const copy = routeWithCongestion(
      message,
      addressBytes(this.address),
      FIRST_TABLE + this.port,
      this.congestion,
    )
    const links = control.list().filter(({ up }) => up)
    control.restoreRoute(copy, new Set(links.map(({ index }) => index)))
    this.copiedRoute = message
  }

  /** Ends the effect. Connections that exist keep their control, and return to the address's own route. */
  release(control: LinkControl): void {
    if (this.hasRule) this.changeRule(control, RTM_DELRULE)
    this.hasRule = false
  }

  /** Also empties the table. A connection that has the deleted route cached sends its next window with an MTU of 68. */
  remove(control: LinkControl): void {
    this.release(control)
    this.removeRoute(control)
  }

  private removeRoute(control: LinkControl): void {
    if (this.copiedRoute === undefined) return
    this.copiedRoute = undefined
    try {
      control.request('remove the route of a test', sequence =>
        encodeTableRouteDelete(sequence, addressBytes(this.address), FIRST_TABLE + this.port),
      )
    } catch (error) {
      // The route has gone with its link.
      if (!HostErrnoError.is(error, 'ESRCH')) throw error
    }
  }

  private changeRule(control: LinkControl, type: number): void {
    const to = addressBytes(this.address)
    const ports = new DataView(new ArrayBuffer(4))
    for (const at of [0, 2]) ports.setUint16(at, this.port, LITTLE_ENDIAN)
    control.request('change the routing rule of a test', sequence =>
      new NetlinkWriter(type, NLM_F_ACK | (type === RTM_NEWRULE ? NLM_F_CREATE : 0), sequence)
        .fixed(RULE_HEADER_SIZE, (view, at) => {
          view.setUint8(at, familyOf(to))
          view.setUint8(at + 1, to.length * 8)
          view.setUint8(at + 7, FR_ACT_TO_TBL)
        })
        .bytes(FRA_DST, to)
        // The rule that silences a killed host has priority 0.
        .u32(FRA_PRIORITY, 1)
        .u32(FRA_TABLE, FIRST_TABLE + this.port)
        .u8(FRA_IP_PROTO, IPPROTO_TCP)
        .bytes(FRA_DPORT_RANGE, new Uint8Array(ports.buffer))
        .finish(),
    )
  }
}
