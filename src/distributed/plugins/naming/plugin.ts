/** Services by name, and the DNS server. */
import type { LabPlugin } from '../../../lab/plugin.ts'
import { names } from '../../service/naming/declaration.ts'
import { dns } from '../../service/naming/dns/declaration.ts'
import type { Names } from '../../service/naming/names.ts'

declare module '../../../node/config/services.ts' {
  interface Services {
    names: typeof names
    dns: typeof dns
  }
}

declare module '../../../node/node.ts' {
  interface Node {
    /** Services by name; null if the configuration has no `services.names`. */
    readonly names: Names | null
    /** Resolves once other nodes can find the announced services. Their store may start later than this node. */
    announced(): Promise<void>
  }
}

export const namingPlugin: LabPlugin = {
  name: 'naming',
  order: 70,
  members: {
    get names() {
      return this.services.find(names)?.running.names ?? null
    },
    async announced() {
      await this.serving()
      await this.services.find(names)?.running.announced
    },
  },
  services: { names, dns },
  effects: { harmless: ['services.dns.domain'] },
  routes: [
    {
      method: 'GET',
      path: '/names/announced',
      summary: 'answers as soon as the services under announce are registered',
      run: async ({ node }) => {
        await node.announced()
        return { announced: true }
      },
    },
  ],
  untilServing: ({ services: { names } }, control) =>
    typeof names === 'object' && 'announce' in names ? control.announced() : undefined,
}
