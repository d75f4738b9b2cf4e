/** Processes and clients of real releases and of today's build, on one bridge of the kernel. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type * as Machines from '../../src/distributed/state-machine/index.ts'
import type * as Commit from '../../src/distributed/store/commit/index.ts'
import type * as Store from '../../src/distributed/store/index.ts'
import type * as Lease from '../../src/distributed/store/lease/index.ts'
import type * as Ipc from '../../src/stack/ipc/index.ts'
import type * as Kernel from '../../src/stack/kernel/index.ts'
import { HANG_MS, until } from '../support/until.ts'

const BRIDGE = 'pnreleases'
export const addressOf = (number: number): string => `10.78.0.${number}`

export type Release = ReturnType<typeof releaseIn>

/** @param root - the folder of a built package */
export function releaseIn(root: string) {
  const load = <T>(path: string): T => createRequire(import.meta.url)(join(root, 'dist', path, 'index.js'))
  const store = load<typeof Store>('store')
  const { Leases } = load<typeof Lease>('store/lease')
  const host = load<typeof Kernel>('kernel').kernelHost({})
  return {
    ...store,
    ...load<typeof Commit>('store/commit'),
    host,
    /** Loaded on demand, because releases before 0.7.0 have none. */
    machines: () => load<typeof Machines>('state-machine'),
    attach: load<typeof Ipc>('ipc').attach,
    main: join(root, 'dist/cli/main.js'),
    connect: (number: number, timeoutMs = HANG_MS) =>
      store.connectStore(host, { address: addressOf(number), timeoutMs }),
    leasesOf: (client: Store.StoreClient) => new Leases(client, host.runtime),
  }
}

export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), 'putnext-releases-'))
  private readonly options = { cwd: this.folder, env: { ...process.env, PUTNEXT_STATE_DIR: this.folder } }
  private readonly nodes = new Map<number, ChildProcess>()
  /** The output of the latest start of each node. */
  readonly logs = new Map<number, string>()

  constructor() {
    const steps = `link add ${BRIDGE} address 02:00:00:78:00:fe type bridge
      address add ${addressOf(254)}/24 dev ${BRIDGE}
      link set ${BRIDGE} up\n`
    execFileSync('ip', ['-batch', '-'], { input: steps })
  }

  /** Starts the node `n` + `number`, in place of the one that runs. @throws with its output if it ends instead */
  async start(release: Release, number: number, keys: object): Promise<void> {
    await this.stop(number)
    const name = `n${number}`
    const addresses = [`${addressOf(number)}/24`]
    const links = [{ name: `pn${name}`, driver: 'tap', eager: true, addresses, kernel: { bridge: BRIDGE } }]
    writeFileSync(join(this.folder, `${name}.json`), JSON.stringify({ version: 1, name, links, ...keys }))
    const child = spawn(process.execPath, [release.main, 'node', 'run', `${name}.json`], this.options)
    this.nodes.set(number, child)
    let [output, hasEnded] = ['', false]
    child.on('close', () => (hasEnded = true))
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', text => {
        output += text
        this.logs.set(number, output)
      })
    await until(() => hasEnded || output.includes('node.started'), `the start of ${name}`)
    if (hasEnded) throw new Error(output)
  }

  async stop(number: number, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const child = this.nodes.get(number)
    this.nodes.delete(number)
    if (child?.kill(signal)) await once(child, 'exit')
  }

  /** Runs a command. @param line - has `@1` for the address of n1 @returns its output @throws with that if it fails */
  run({ main }: Release, line: string): Promise<string> {
    const words = line.replace(/@(\d)/g, (_, number) => addressOf(number)).split(' ')
    return new Promise((resolve, reject) =>
      execFile(process.execPath, [main, ...words], this.options, (error, stdout, stderr) =>
        error === null ? resolve(stdout + stderr) : reject(new Error(`${line}: ${stdout}${stderr}`)),
      ),
    )
  }

  async end(): Promise<void> {
    await Promise.all([...this.nodes.keys()].map(number => this.stop(number)))
    execFileSync('ip', ['link', 'delete', BRIDGE])
    rmSync(this.folder, { recursive: true, force: true })
  }
}
