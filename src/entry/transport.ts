/// <reference types="node" preserve="true" />
/**
 * `putnext/transport` lets you write a protocol over IP or UDP. See docs/reference/protocols.md.
 */

export {
  type CustomProtocol,
  type CustomTransport,
  defineProtocol,
  defineTransport,
} from '../stack/inet/custom/define.ts'
export type {
  SocketDatagram,
  SocketProtocolDefinition,
  SocketProtocolHandlers,
  SocketProtocolPort,
} from '../stack/inet/custom/socket-types.ts'
export type {
  ProtocolClaim,
  ProtocolDefinition,
  ProtocolHandlers,
  ProtocolPath,
  ProtocolPathOptions,
  ProtocolPort,
  ProtocolRejection,
  ProtocolTimer,
  TransportConnection,
  TransportDefinition,
  TransportHandlers,
} from '../stack/inet/custom/types.ts'
export { withTransport } from '../stack/socket/host.ts'
export type { LinkAddresses } from '../stack/transport/link-addresses.ts'
export type { OwnedRoute } from '../stack/transport/route-owner.ts'
