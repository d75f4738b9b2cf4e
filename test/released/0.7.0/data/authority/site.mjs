import { checkNodeConfig, Node } from 'putnext/node'
import { expose } from '../../../0.3.0/data/commands.mjs'

/** The CA's clock was ahead when it signed its last revocation list. */
export const AHEAD = '2005-01-01T12:00:00Z'

/** Starts the node with the CA. */
export async function start(options) {
  const config = checkNodeConfig({
    version: 1,
    name: 'hub',
    trust: { root: 'hub/root.crt', certificate: 'hub/hub.crt', key: 'hub/hub.key' },
    services: { authority: { directory: 'ca', port: 17443, ...options } },
  })
  return expose(await Node.start(config, { directory: process.cwd() }))
}
