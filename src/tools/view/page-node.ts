/** A node of its own serves the page, so that the page outlives every node of the lab. A port of the host leads to it. */
import { randomBytes } from 'node:crypto'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { checkNodeConfig } from '../../node/config/config.ts'
import { Node } from '../../node/node.ts'
import { StackError } from '../../stack/base/errors.ts'
import { LOOPBACK, listenOnHost, listenOnNode } from './service/listen.ts'
import { admitOwnUser } from './service/own-user.ts'
import type { PageSource } from './service/page-source.ts'

const PAGE_PORT = 80

export interface PageListenOptions {
  /** Address of the host to listen on; 127.0.0.1 by default. On any but a loopback address the page needs a ticket. */
  readonly address?: string | undefined
  /** A free one by default. */
  readonly port?: number | undefined
  /** True to ask for a ticket on a loopback address, too. */
  readonly needsTicket?: boolean | undefined
}

export interface OpenPage {
  /** With the ticket, if the page needs one. */
  readonly url: string
  close(): Promise<void>
}

const hostOf = (address: string): string =>
  address === '0.0.0.0' || address === '::' ? hostname() : address.includes(':') ? `[${address}]` : address

/** @throws StackError if the host refuses the address or the port */
export async function openPage(source: PageSource, listenOptions: PageListenOptions = {}): Promise<OpenPage> {
  const { address = LOOPBACK, port = 0, needsTicket = false } = listenOptions
  if (isIP(address) === 0)
    throw new StackError('ERR_BAD_ADDRESS', `"${address}" is not an IP address`, {
      hint: 'name an address of this machine, or 0.0.0.0 for all',
    })
  const isLocal = address.startsWith('127.') || address === '::1'
  const ticket = isLocal && !needsTicket ? null : randomBytes(18).toString('base64url')
  const node = await Node.open(
    [],
    checkNodeConfig([], { version: 1, name: 'view', arena: { size: '16MiB' } }),
    {
      shim: null,
    },
  )
  const inner = await listenOnNode(
    node.network,
    { port: PAGE_PORT },
    () => source,
    ticket ? { ticket } : 'local',
  )
  const closeNode = async (): Promise<void> => {
    inner.close()
    await node.kill()
  }
  const admits = ticket ? undefined : admitOwnUser
  const outer = await listenOnHost(node, address, port, PAGE_PORT, admits).catch(async error => {
    await closeNode()
    throw error
  })
  return {
    url: `http://${hostOf(address)}:${outer.port}/${ticket ? `?ticket=${ticket}` : ''}`,
    close: () => {
      outer.close()
      return closeNode()
    },
  }
}
