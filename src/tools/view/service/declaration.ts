/** Declares the service `view`: the page of `putnext view` for this node alone. */
import * as v from 'valibot'
import { declareService, onTcp } from '../../../node/services/declaration.ts'
import { ipAddress, portOption, serviceOptions } from '../../../node/services/options.ts'
import type { ViewContext } from './service.ts'

export const VIEW_PORT = 7388
const TICKET = 'must be 16 to 200 letters, digits, - or _, as from "openssl rand -hex 16"'
/** The reader of files adds the value to a message about a type that begins with "must be", so this one does not. */
const NO_TEXT = 'is not a text: put it in quotes'

const options = serviceOptions('A web UI that shows the links, modules and timeline of this node', {
  port: portOption(VIEW_PORT, `TCP port (${VIEW_PORT})`),
  address: v.pipe(
    v.optional(ipAddress),
    v.description(
      "Address of the node to listen on, or 0.0.0.0 for all. By default, the web UI listens on the host's 127.0.0.1",
    ),
  ),
  ticket: v.pipe(
    v.optional(v.pipe(v.string(NO_TEXT), v.regex(/^[\w-]{16,200}$/, TICKET))),
    v.description(
      'Access token that browsers pass as /?ticket=SECRET. It is required if you set address, unless the ' +
        'node has trust',
    ),
  ),
  plumb: v.pipe(
    v.optional(v.boolean(), false),
    v.description('Allow the web UI to push modules and capture packets'),
  ),
})

export const view = declareService({
  grants: 'control',
  openBecause: 'On an address of the node, it asks for a ticket or a certificate',
  options,
  ports: onTcp,
  needsRealTime: true,
  // The page shows the heads of all packets, so the default rule is empty.
  underTrust: { protocols: ['http/1.1'], rules: { view: [] } },
  dryRun: ({ port, address }, { network }) => address && network.listenStreams({ port, address }),
  check({ address, ticket, plumb }, node, hasTrust) {
    // The key exists only where its feature is given.
    const hasAudit = node.audit !== undefined
    if (plumb && hasAudit)
      return { key: 'plumb', message: 'changes by the page would not be in the audit log: use putnext plumb' }
    if (address === undefined || ticket !== undefined || hasTrust) return null
    return {
      key: 'address',
      message: 'other machines need a ticket: add {ticket: SECRET}, or give the node trust',
    }
  },
  start: async (given, context: ViewContext) => (await import('./service.ts')).startView(given, context),
})
