/** A node with two processors on a multi-queue TUN device, with the kernel of a namespace as its peer. */
import { createSocket, type Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import type { NodeConfigInput } from '../../src/entry/node.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { ControlPort } from '../../src/node/control/control.ts'
import type { StreamView } from '../../src/node/plumbing/plumbing.ts'
import {
  createNamespace,
  deleteNamespace,
  insideNamespace,
  netnsPath,
} from '../../src/stack/host/namespace.ts'
import type { Shim } from '../../src/stack/host/shim.ts'
import { runLine } from './cli/run-line.ts'
import { connectInside } from './connect-inside.ts'

export const NODE_ADDRESS = '10.77.1.2'
/** Flows of one test. The kernel puts all of them on one queue once in 2^31 runs. */
export const FLOWS = 32

export class ProcessorsSite {
  readonly folder = mkdtempSync(join(tmpdir(), 'putnext-two-'))
  readonly client = new ControlClient(join(this.folder, 'n1.sock'))
  node!: Node
  file!: NodeConfigInput
  private readonly shim: Shim
  private readonly netns = `px2-${this.folder.slice(-6)}`
  private port!: ControlPort
  private senders: UdpSocket[] = []

  constructor(shim: Shim) {
    this.shim = shim
  }

  async start(keys: Partial<NodeConfigInput> = {}): Promise<void> {
    const { netns, shim, folder } = this
    createNamespace(shim, netns)
    const kernel = { addresses: ['10.77.1.1/24'] }
    const links = [{ name: 'tun0', driver: 'tun' as const, netns, addresses: [`${NODE_ADDRESS}/24`], kernel }]
    this.file = { version: 1, name: 'n1', processors: 2, arena: { size: '8MiB' }, links, ...keys }
    this.node = await Node.start(checkNodeConfig(this.file), { directory: folder })
    this.port = await ControlPort.open(this.node, { path: this.client.path })
    this.senders = Array.from({ length: FLOWS }, () =>
      insideNamespace(shim, netnsPath(netns), () =>
        createSocket({ type: 'udp4', lookup: (address, _, found) => found(null, address, 4) }).bind(
          0,
          '10.77.1.1',
        ),
      ),
    )
  }

  /** Sends one datagram of each flow. Each begins with its number among them, as two digits. */
  async send(port: number, bytes = 2): Promise<void> {
    for (const [at, socket] of this.senders.entries())
      await new Promise(sent =>
        socket.send(String(at).padStart(2, '0').padEnd(bytes), port, NODE_ADDRESS, sent),
      )
  }

  /** Opens a connection of each flow to the echo service. */
  connect(): Promise<Socket[]> {
    return Promise.all(
      this.senders.map(async () => {
        const socket = connectInside(this.shim, this.netns, NODE_ADDRESS, 7)
        socket.on('error', () => {}).write('x')
        await once(socket, 'data')
        return socket
      }),
    )
  }

  async stream(name = 'tun0'): Promise<StreamView> {
    return (await this.client.plumbing()).streams.find(one => one.name === name)!
  }

  /** The modules of a stream; one that not all processors have is marked with a `?`. */
  async modules(name?: string): Promise<string[]> {
    const { instances } = await this.stream(name)
    return instances.flatMap(({ kind, label, onlyOn }) =>
      kind === 'module' ? label + (onlyOn ? '?' : '') : [],
    )
  }

  write(name: string, content: string | Uint8Array): string {
    writeFileSync(join(this.folder, name), content)
    return join(this.folder, name)
  }

  async run(line: string): Promise<string> {
    const { stdout, stderr } = await runLine({ commands: COMMANDS, groups: GROUPS }, line, {
      env: { PUTNEXT_STATE_DIR: this.folder },
    })
    return stdout + stderr
  }

  /** @returns true if all memory was returned */
  async close(): Promise<boolean> {
    for (const socket of this.senders) socket.close()
    try {
      const { arenaWhole } = await this.node.close()
      await this.port.close()
      return arenaWhole
    } finally {
      deleteNamespace(this.shim, this.netns)
      rmSync(this.folder, { recursive: true })
    }
  }
}
