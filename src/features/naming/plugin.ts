/** Services by name, and the DNS server. */

import type { LabPlugin } from '../../lab/plugin.ts'
import type { Node } from '../../node/node.ts'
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

export const namingPlugin: LabPlugin = {
  name: 'naming',
  order: 70,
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
}
