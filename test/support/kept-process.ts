/** `putnext node run` as a real process, with a published port, and services that say who they are. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { text } from 'node:stream/consumers'
import type { SigningKey } from '../../src/distributed/trust/signatures/minisign.ts'
import { makePackage, type SignedPackage } from '../../src/features/centre/service/package/release.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { statFields } from '../../src/stack/host/process/processes.ts'
import { until } from './until.ts'

export const MAIN = `${PACKAGE_ROOT}dist/cli/main.js`

export const isRunning = (pid: number): boolean => !['Z', 'X', undefined].includes(statFields(pid)?.[0])

/** Code that never returns to the event loop. It sleeps in each turn, so that it leaves the processor to other tests. */
export const ENDLESS_LOOP = 'for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)'

/**
 * The service `web` answers with its version, its process and the path of its Putnext. The request `loop` hangs it.
 * @param atStart - code that runs when it starts
 */
export function webPackage(key: SigningKey, version: string, atStart = ''): Promise<SignedPackage> {
  const code = `import { createServer } from 'putnext/net'
    import { answer } from './answer.mjs'
    export default { start(_, { host }) {
      ${atStart}
      const server = createServer(host, { allowHalfOpen: true }, socket => {
        let request = ''
        socket.on('error', () => {}).on('data', data => { request += data }).on('end', () => {
          if (request === 'loop') { console.error('looping'); ${ENDLESS_LOOP} }
          socket.end(answer)
        })
      }).listen(80)
      return { close: () => void server.close() }
    } }`
  const answer = `export const answer = ['${version}', process.pid, process.argv[1]].join(' ')`
  return makePackage(
    { kind: 'service', name: 'web', version, files: { 'web.mjs': code, 'answer.mjs': answer } },
    key,
  )
}

/** @returns an empty answer if the connection fails */
export const ask = (port: number, request = ''): Promise<string> =>
  text(connect({ host: '127.0.0.1', port, allowHalfOpen: true }).end(request)).catch(() => '')

export interface WebAnswer {
  readonly version: string
  readonly pid: number
  readonly program: string
}

/** Waits for an answer of `web` that fits. */
export async function answerAt(
  port: number,
  fits: (answer: WebAnswer) => boolean = () => true,
): Promise<WebAnswer> {
  let answer: WebAnswer | undefined
  const hasAnswered = async (): Promise<boolean> => {
    const [version = '', pid, program = ''] = (await ask(port)).split(' ')
    answer = { version, pid: Number(pid), program }
    if (version !== '' && fits(answer)) return true
    return new Promise(resolve => setTimeout(resolve, 50, false))
  }
  await until(hasAnswered, 'an answer of the service')
  return answer!
}

export class KeptProcess {
  readonly child: ChildProcess
  /** Leads to port 80 of the node. */
  readonly port: number
  readonly ready: Promise<string>
  readonly ended: Promise<unknown[]>
  log = ''

  private constructor(child: ChildProcess, port: number) {
    this.child = child
    this.port = port
    this.ready = text(child.stdio[4] as NodeJS.ReadableStream)
    this.ended = once(child, 'exit')
    child.stderr!.on('data', data => {
      this.log += data
    })
  }

  static async start(folder: string, file: string): Promise<KeptProcess> {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { fd } = (server as unknown as { _handle: { fd: number } })._handle
    const child = spawn(
      process.execPath,
      [MAIN, 'node', 'run', file, '--publish', '3:80', '--ready-fd', '4'],
      {
        cwd: folder,
        env: { ...process.env, PUTNEXT_STATE_DIR: folder },
        stdio: ['ignore', 'ignore', 'pipe', fd, 'pipe'],
      },
    )
    const { port } = server.address() as AddressInfo
    server.close()
    return new KeptProcess(child, port)
  }

  logs(words: string): Promise<void> {
    return until(() => this.log.includes(words), `"${words}" in the log`)
  }

  async end(signal: NodeJS.Signals): Promise<unknown> {
    this.child.kill(signal)
    return (await this.ended)[0]
  }
}
