/** The checks of requests to the control port, for the routes of parts. */
export { port, text, whole } from './check-request.ts'
export { ANYONE, listeningPorts, type PortAccess } from './port-access.ts'
