/**
 * A network namespace that has only a loopback interface, for a program that must not use this host's network, and the
 * host's side of the proxy through which that program reaches loopback servers and names.
 */
import { spawnSync } from 'node:child_process'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { delimiter, join, resolve } from 'node:path'
import { StackError } from '../base/errors.ts'
import { enterArgv, tryActions } from './enter.ts'
import { type HostProxyReply, type HostProxyRequest, isThisHost, readLine } from './host-proxy.ts'
import { explainNamespaceFailure } from './namespace-failure.ts'
import { findProgram } from './privilege.ts'

const PURPOSE = "keep the program off this machine's network"
/** Longest time of a trial, in ms. */
const TRIAL_MS = 60_000

/**
 * @returns the words before a command that shall run in such a network. It keeps its user and its process id.
 * @throws StackError with a hint, where namespaces are barred
 */
export function closedNetworkArgv(): string[] {
  const [uid, gid] = [process.geteuid!(), process.getegid!()]
  if (uid === 0 && tryActions(['network'], ['loopback']) === null) return enterArgv(['network'], ['loopback'])
  // Only root of a user namespace can start the loopback. In a second one, the program is its own user again.
  const asUser = [findProgram(['unshare']) ?? 'unshare', `--map-user=${uid}`, `--map-group=${gid}`, '--']
  const [helper, ...words] = [...enterArgv(['user'], ['loopback']), ...(uid === 0 ? [] : asUser)]
  const { status, stderr } = spawnSync(helper!, [...words, 'true'], { encoding: 'utf8', timeout: TRIAL_MS })
  if (status === 0) return [helper!, ...words]
  const failure = tryActions(['user'], ['loopback'])
  if (failure !== null) throw explainNamespaceFailure(PURPOSE, failure, 'exec')
  throw new StackError('ERR_NOT_SUPPORTED', `cannot ${PURPOSE}: ${stderr.split('\n')[0]}`, {
    hint: 'install unshare(1) of util-linux 2.35 or later',
  })
}

/**
 * Checks a command beforehand, since the helper could report a missing program only as an exit code.
 * @returns the error that execvp(3) would give; null if the program can be run
 */
export function execErrno(program: string, searchPath = '/usr/bin:/bin', cwd = '.'): string | null {
  const folders = program.includes('/') ? [''] : searchPath.split(delimiter)
  const paths = folders.map(folder => resolve(cwd, folder, program))
  if (findProgram(paths, '/') !== null) return null
  return paths.some(path => existsSync(path)) ? 'EACCES' : 'ENOENT'
}

export interface HostProxy {
  readonly path: string
  close(): void
}

/** The socket is in a directory that only this user can enter. */
export async function serveHostProxy(): Promise<HostProxy> {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-'))
  const path = join(directory, 'door')
  const server = createServer({ allowHalfOpen: true }, near => void serve(near).catch(() => near.destroy()))
  const close = (): void => {
    server.close()
    rmSync(directory, { recursive: true, force: true })
  }
  await once(server.listen(path), 'listening').catch(error => {
    close()
    throw error
  })
  return { path, close }
}

async function serve(client: Socket): Promise<void> {
  // A program's descendants may outlive it, and must not hold the command up.
  const request = await readLine<HostProxyRequest>(client.unref())
  const line = (reply: HostProxyReply): string => `${JSON.stringify(reply)}\n`
  try {
    if (request.kind === 'lookup') {
      const { name, family, hints } = request
      const found = await lookup(name, { family, hints, all: true, order: 'verbatim' })
      return void client.end(line({ addresses: found.map(({ address }) => address) }))
    }
    const { address, port } = request.to
    if (!isThisHost(address)) return void client.destroy()
    const upstream = connect({ host: address, port, allowHalfOpen: true, noDelay: true }).unref()
    client.on('error', () => upstream.destroy())
    await once(upstream, 'connect')
    client.write(line({ local: { address: upstream.localAddress!, port: upstream.localPort! } }))
    upstream.on('error', () => client.destroy())
    client.pipe(upstream).pipe(client)
  } catch (error) {
    client.end(line({ errno: (error as NodeJS.ErrnoException).errno ?? -1 }))
  }
}
