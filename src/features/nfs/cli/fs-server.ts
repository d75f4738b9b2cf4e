/** Connects to the file servers named on a command line, through a node's stack or the kernel's. */

import { StackError } from '../../../stack/base/errors.ts'
import { kernelHost } from '../../../stack/kernel/host.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import { chooseAddress, serverNameOption } from '../../../tools/cli/remote/dial.ts'
import { attachToNode, nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { useTicket } from '../../trust/ticket/use-ticket.ts'
import { Files, type FilesPlace, readPlace, type WaitReason } from '../client/index.ts'
import { NFS_PORT } from '../service/port.ts'

const WAIT_MS = 120_000

/** The file server connections of one command, closed when it ends. A copy between servers needs several. */
export class FileServers {
  private readonly invocation: Invocation
  private readonly host: SocketHost & { close(): Promise<void> }
  private readonly open = new Map<string, Files>()

  private constructor(invocation: Invocation, host: SocketHost & { close(): Promise<void> }) {
    this.invocation = invocation
    this.host = host
  }

  /** Runs `action` with the servers until it completes or the command is interrupted. */
  static async use<R>(
    invocation: Invocation,
    action: (servers: FileServers) => Promise<R>,
  ): Promise<R | undefined> {
    const node = invocation.args.string('node')
    const servers = new FileServers(
      invocation,
      node === undefined ? kernelHost({}) : await attachToNode(invocation, node),
    )
    try {
      if (node === undefined) await useTicket(servers.host.runtime, invocation.host.env)
      return await action(servers)
    } catch (error) {
      if (!invocation.signal.aborted) throw error
      return undefined
    } finally {
      for (const files of servers.open.values()) files.close()
      await servers.host.close()
    }
  }

  /** @param url - `nfs://HOST/EXPORT/PATH` */
  async files(url: string): Promise<{ readonly files: Files; readonly path: string }> {
    const endpoint = parseEndpoint(url)
    const key = `${endpoint.host} ${endpoint.port}`
    let files = this.open.get(key)
    if (files === undefined) {
      files = await this.connect(endpoint)
      this.open.set(key, files)
    }
    return { files, path: endpoint.path }
  }

  private async connect({ host: name, port }: FilesPlace): Promise<Files> {
    const { args, out, signal } = this.invocation
    const node = args.string('node')
    const client = node === undefined ? null : nodeClient(this.invocation, node)
    const host = await chooseAddress(client, name, port ?? NFS_PORT)
    const timeoutMs = args.number('wait') ?? WAIT_MS
    const given = { uid: args.number('uid'), gid: args.number('gid'), mountPort: args.number('mount-port') }
    const known = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined))
    const atMost = `${timeoutMs / 1_000} s at most (--wait)`
    const waitingFor = {
      away: `waiting for the file server at ${name} to answer: ${atMost}`,
      busy: `waiting, because the file is locked or the server is busy with it: ${atMost}`,
    }
    const onWaiting = (reason: WaitReason | null): void =>
      reason === null ? out.progressDone() : out.progress(waitingFor[reason], true)
    const work = Files.connect(
      this.host,
      { host, port, path: '/' },
      {
        ...known,
        ...serverNameOption(name),
        patienceMs: timeoutMs,
        onWaiting,
        signal,
        hasAcls: !args.flag('no-acls'),
      },
    )
    const connected = out.waitFor(`connecting to the file server at ${name}`, work)
    return node === undefined ? connected.catch(rethrowWithNodeHint) : connected
  }
}

/** Rethrows the error with a `--node` hint, because lab addresses are unreachable from outside the lab. */
function rethrowWithNodeHint(error: unknown): never {
  if (!(error instanceof StackError) || error.hint === undefined) throw error
  const hint = `${error.hint}. In a lab, add --node LAB/NODE`
  throw new StackError(error.code, error.message, { cause: error.cause, hint, mayHaveRun: false })
}

function parseEndpoint(url: string): FilesPlace {
  try {
    return readPlace(url)
  } catch (error) {
    throw new UsageError((error as Error).message, (error as { hint?: string }).hint)
  }
}
