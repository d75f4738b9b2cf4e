/** Messages of rtnetlink for copies of routes that name a congestion control. */

import { attributeBytes, attributeU32, NetlinkWriter, NLMSG_HEADER_SIZE, parseAttributes } from './netlink.ts'
import {
  encodeRoute,
  RT_SCOPE_NOWHERE,
  RTA_DST,
  RTA_METRICS,
  RTA_PRIORITY,
  RTA_TABLE,
  RTAX_CC_ALGO,
  RTM_DELROUTE,
  RTM_NEWROUTE,
  RTMSG_SIZE,
  viewOf,
} from './rtnetlink.ts'

/**
 * Copies a route for one address into another table, where it chooses a congestion control.
 * @param message - from {@link RouteInfo}
 * @returns a message for {@link encodeRouteRestore}
 */
export function routeWithCongestion(
  message: string,
  to: Uint8Array,
  table: number,
  congestion: string,
): string {
  const route = viewOf(Buffer.from(message, 'base64'))
  const attributes = parseAttributes(route, RTMSG_SIZE)
  const writer = new NetlinkWriter(RTM_NEWROUTE, 0, 0).fixed(RTMSG_SIZE, (view, at) => {
    new Uint8Array(view.buffer, view.byteOffset).set(attributeBytes(route).subarray(0, RTMSG_SIZE), at)
    view.setUint8(at + 1, to.length * 8)
    // The protocol `unspec` keeps it apart from the routes that faults save.
    view.setUint8(at + 5, 0)
  })
  for (const [type, value] of attributes)
    if (![RTA_DST, RTA_TABLE, RTA_METRICS, RTA_PRIORITY].includes(type))
      writer.bytes(type, attributeBytes(value))
  const metrics = attributes.get(RTA_METRICS)
  writer.bytes(RTA_DST, to).u32(RTA_TABLE, table)
  writer.nested(RTA_METRICS, nested => {
    for (const [type, value] of metrics ? parseAttributes(metrics, 0) : [])
      nested.bytes(type, attributeBytes(value))
    nested.string(RTAX_CC_ALGO, congestion)
  })
  return Buffer.from(writer.finish().subarray(NLMSG_HEADER_SIZE)).toString('base64')
}

/** Deletes the route to one address from a table. */
export function encodeTableRouteDelete(sequence: number, to: Uint8Array, table: number): Uint8Array {
  const route = { to: { address: to, length: to.length * 8 } }
  return encodeRoute(RTM_DELROUTE, 0, RT_SCOPE_NOWHERE, sequence, route, table)
}

/** @param message - from {@link RouteInfo} @returns the number of the route's table */
export function routeTable(message: string): number {
  const route = viewOf(Buffer.from(message, 'base64'))
  return attributeU32(parseAttributes(route, RTMSG_SIZE).get(RTA_TABLE), route.getUint8(4))
}
