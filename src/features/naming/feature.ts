/** Services by name, and the DNS server. */

import type { ProductFeature } from '../shared/product-feature.ts'
import type { ProductNode } from '../shared/product-types.ts'
import { names } from './service/declaration.ts'
import { dns } from './service/dns/declaration.ts'

/** Resolves once other nodes can find the services that this node announces. */
export async function untilAnnounced(node: ProductNode): Promise<void> {
  await node.serving()
  await node.services.find(names)?.running.announced
}

export const namingFeature: ProductFeature = {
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
  topics: { 'Call and offer services': ['name'] },
  commands: async () => (await import('./cli/name-commands.ts')).NAME_COMMANDS,
}
