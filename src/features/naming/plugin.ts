/** Services by name, and the DNS server. */

import type { Node } from '../../node/node.ts'
import { declareFeature } from '../shared/declare-feature.ts'
import { names } from './service/declaration.ts'
import { dns } from './service/dns/declaration.ts'

declare module '../../node/config/services.ts' {
  interface Services {
    names: typeof names
    dns: typeof dns
  }
}

/** Resolves once other nodes can find the services that this node announces. */
export async function untilAnnounced(node: Node): Promise<void> {
  await node.serving()
  await node.services.find(names)?.running.announced
}

export const namingFeature = declareFeature({
  name: 'naming',
  services: { names, dns },
  effects: { harmless: ['services.dns.domain'] },
  routes: [
    {
      method: 'GET',
      path: '/names/announced',
      summary: 'answers as soon as the services under announce are registered',
      run: async ({ node }) => {
        await untilAnnounced(node)
        return { announced: true }
      },
    },
  ],
  untilServing: ({ services: { names } }, control) =>
    typeof names === 'object' && 'announce' in names ? control.announced() : undefined,
  topics: { 'RPC and services': ['name'] },
  commands: async () => (await import('./cli/name-commands.ts')).NAME_COMMANDS,
})
