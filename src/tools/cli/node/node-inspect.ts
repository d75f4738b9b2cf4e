/**
 * `putnext node inspect`: lets debuggers attach to a running node. The port is this command's, and the node connects to
 * the command through a Unix socket. So nothing listens in the node's network namespace.
 */
import { chownSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { resolve } from 'node:path'
import { isRemoteNode } from '../../../node/base/find-node.ts'
import type { ControlClient } from '../../../node/control/client.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { hasTcpTable } from '../../../stack/host/proc-tcp.ts'
import { listenOnSocket, statSocketFile } from '../../../stack/host/socket-file.ts'
import type { CommandRun } from '../command.ts'
import { nodeClient } from '../remote/node-target.ts'
import { DebuggerPort } from './debugger-port.ts'

/** The port on which debuggers look for Node. */
const DEFAULT_PORT = 9229

/** Has the node's inspector thread connect to this process. @throws StackError as the node reports it */
async function connectInspector(client: ControlClient): Promise<{ socket: Socket; pid: number }> {
  const path = `${resolve(client.path).replace(/\.sock$/, '')}.dbg`
  const server = createServer()
  const connected = new Promise<Socket>(accept =>
    server.once('connection', socket => accept(socket.on('error', () => socket.destroy()))),
  )
  await listenOnSocket(server, path)
  try {
    // Root may inspect the node of another user.
    const owner = statSocketFile(client.path)?.uid
    if (process.geteuid?.() === 0 && owner !== undefined) chownSync(path, Number(owner), -1)
    const { pid } = await client.json<{ pid: number }>('POST', '/inspector', { path })
    return { socket: await connected, pid }
  } finally {
    server.close()
  }
}

export const nodeInspect: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const client = nodeClient(invocation)
  if (isRemoteNode(client.path))
    throw new StackError('ERR_NOT_SUPPORTED', `${args.required('NODE')} is on another machine`, {
      hint: 'debug the module in a lab on this machine: start it without --on',
    })
  const { name } = await client.status()
  const port = new DebuggerPort(`putnext node ${name}`)
  await port.listen(args.number('port') ?? DEFAULT_PORT)
  try {
    const { socket, pid } = await connectInspector(client)
    port.serve(socket)
    if (!hasTcpTable()) out.warn('on this system, every local user can attach and run code in the node')
    out.record({ name, pid, address: port.address, url: port.url }, `Debugger listening on ${port.url}`)
    out.note(
      `attach with VS Code, chrome://inspect or "node inspect ${port.address}"; Ctrl-C closes the inspector`,
    )
    await new Promise(done => {
      socket.once('close', done)
      signal.addEventListener('abort', done, { once: true })
      if (signal.aborted || socket.destroyed) done(null)
    })
    socket.destroy()
    out.note(signal.aborted ? `the inspector of ${name} is closed` : `${name} has ended`)
  } finally {
    port.close()
  }
}
