/** What a part checks requests to the control port with. */
export { port, text, whole } from './check-request.ts'
export { ANYONE, listeningPorts, type PortAccess } from './port-access.ts'
