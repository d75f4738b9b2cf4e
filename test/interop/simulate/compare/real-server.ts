/** An installed PostgreSQL or Redis as an ordinary process, in a private folder and on a free port of the loopback. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chownSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import type { ServerDescription } from '../../../../src/entry/simulate.ts'
import {
  findServer,
  type InstalledServer,
  type ServerPlace,
} from '../../../../src/lab/simulate/server/description.ts'
import { freePort } from '../../../support/free-port.ts'
import { until } from '../../../support/until.ts'
import type { StageServer } from './stage.ts'

export const LOOPBACK = '127.0.0.1'

/** Arguments that add a TCP port to those of the simulation, by the server's usual port. */
const TCP_ARGS: Record<number, (port: number) => string[]> = {
  5432: port => ['-c', `listen_addresses=${LOOPBACK}`, '-c', `port=${port}`],
  6379: port => ['--bind', LOOPBACK, '--port', String(port)],
}

/** Folders with the result of `create`, by program: `initdb` takes longer than a scenario. */
const templates = new Map<string, ServerPlace>()

function makePlace({ description, owner }: InstalledServer): ServerPlace {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-real-'))
  const data = join(directory, 'data')
  mkdirSync(data, { mode: 0o700 })
  if (owner) for (const path of [directory, data]) chownSync(path, owner.uid, owner.gid)
  return { directory, data, socket: join(directory, description.socket) }
}

function templateOf(server: InstalledServer): ServerPlace {
  const known = templates.get(server.program)
  if (known) return known
  const place = makePlace(server)
  templates.set(server.program, place)
  for (const { program, args } of server.description.create?.(place) ?? [])
    execFileSync(resolve(server.tools, program), args, { ...server.owner, cwd: place.data, env: {} })
  return place
}

export function removeTemplates(): void {
  for (const { directory } of templates.values()) rmSync(directory, { recursive: true })
  templates.clear()
}

export class RealServer implements StageServer {
  readonly at: StageServer['at']
  private readonly server: InstalledServer
  private readonly place: ServerPlace
  private child: ChildProcess | undefined
  private ended: Promise<unknown> = Promise.resolve()

  private constructor(server: InstalledServer, port: number) {
    this.at = { host: LOOPBACK, port }
    this.server = server
    this.place = makePlace(server)
    execFileSync('cp', ['-a', `${templateOf(server).data}/.`, this.place.data])
  }

  static async create(description: ServerDescription): Promise<RealServer> {
    return new RealServer(findServer('real', description, '.'), await freePort())
  }

  start(): Promise<void> {
    const { description, program, owner } = this.server
    const args = [...description.args(this.place), ...TCP_ARGS[description.port]!(this.at.port)]
    const child = spawn(program, args, { ...owner, cwd: this.place.data, env: { ...description.env } })
    const log: string[] = []
    this.child = child
    // All processes of the server share the pipes, so `close` waits for each of them.
    this.ended = once(child, 'close')
    return new Promise((resolve, reject) => {
      for (const input of [child.stdout, child.stderr])
        createInterface({ input }).on('line', line =>
          description.ready.test(line) ? resolve() : log.push(line),
        )
      child.on('close', code => (code ? reject(new Error(log.join('\n'))) : resolve()))
    })
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.child!.kill(signal)
    await this.ended
  }

  async kill(): Promise<void> {
    const { child } = this
    const isGone = (): boolean => !child || child.exitCode !== null || child.signalCode !== null
    // A stopped parent cannot react to the end of its children.
    child?.kill('SIGSTOP')
    await until(() => isGone() || /\) T /.test(readFileSync(`/proc/${child!.pid}/stat`, 'latin1')))
    if (child && !isGone()) {
      const children = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'latin1')
      for (const pid of children.match(/\d+/g) ?? []) process.kill(Number(pid), 'SIGKILL')
      child.kill('SIGKILL')
    }
    await this.ended
  }

  async remove(): Promise<void> {
    await this.kill()
    // A killed PostgreSQL leaves its segment of shared memory, whose key and id are in the seventh line.
    const lock = join(this.place.data, 'postmaster.pid')
    const id = existsSync(lock) && readFileSync(lock, 'latin1').split('\n')[6]?.match(/\d+$/)?.[0]
    if (id) execFileSync('ipcrm', ['-m', id])
    rmSync(this.place.directory, { recursive: true })
  }
}
