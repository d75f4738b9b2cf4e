/// <reference types="node" preserve="true" />
/** `putnext/transport`: protocols of your own, over IP or UDP. */
export {
  type CustomProtocol,
  type CustomTransport,
  defineProtocol,
  defineTransport,
} from '../stack/inet/custom/define.ts'
export type {
  ProtocolClaim,
  ProtocolDefinition,
  ProtocolHandlers,
  ProtocolPath,
  ProtocolPort,
  ProtocolTimer,
  TransportConnection,
  TransportDefinition,
  TransportHandlers,
} from '../stack/inet/custom/types.ts'
export { withTransport } from '../stack/socket/host.ts'
