/** A node of its own serves the page, so that the page outlives every node of the lab. A port of the host leads to it. */
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { checkNodeConfig } from '../node/config.ts'
import { Node } from '../node/node.ts'
import { forwardConnections } from '../node/publish.ts'
import { servePage } from '../service/view/server.ts'
import type { Shown } from '../service/view/shown.ts'

const PAGE_PORT = 80

export interface PagePlace {
  /** Address of the host to listen on; 127.0.0.1 by default. */
  readonly address?: string | undefined
  /** A free one by default. */
  readonly port?: number | undefined
}

export interface OpenPage {
  /** With the ticket, if the page needs one. */
  readonly url: string
  close(): Promise<void>
}

export async function openPage(
  shown: Shown,
  { address = '127.0.0.1', port = 0 }: PagePlace = {},
): Promise<OpenPage> {
  const node = await Node.start(checkNodeConfig({ version: 1, name: 'view' }), { shim: null })
  const page = await servePage(node.network, shown, PAGE_PORT)
  const server = forwardConnections(
    createServer({ allowHalfOpen: true, noDelay: true }),
    () => node,
    PAGE_PORT,
  )
  await once(server.listen(port, address), 'listening')
  return {
    url: `http://${address}:${(server.address() as AddressInfo).port}/`,
    close: async () => {
      server.close()
      page.close()
      await node.kill()
    },
  }
}
