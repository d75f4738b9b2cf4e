/** A machine that is a set of namespaces: it has its own network, processes, host name, clock, /run, /tmp and /dev/shm. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const BOOT = fileURLToPath(new URL('boot', import.meta.url))
const NAMESPACES = ['--net', '--mount', '--pid', '--uts', '--ipc', '--time']

/** Search path of root. */
export const SYSTEM_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

let booted = 0

export class TestMachine {
  readonly name: string
  readonly address: string
  /** Its first process, as the real machine numbers it. */
  readonly pid: number
  private readonly unshare: ChildProcess

  private constructor(name: string, address: string, unshare: ChildProcess) {
    this.name = name
    this.address = address
    this.unshare = unshare
    this.pid = Number(readFileSync(`/proc/${unshare.pid}/task/${unshare.pid}/children`, 'utf8'))
  }

  /**
   * @param etc - a folder with files that replace those of /etc
   * @param shared - folders that the machine sees even if they are in /tmp
   */
  static async boot(name: string, address: string, etc: string, shared: string[]): Promise<TestMachine> {
    // As on real machines, the monotonic clocks are hours apart.
    const clock = `--monotonic=${++booted * 10_000}`
    const args = [...NAMESPACES, clock, '--kill-child', '--mount-proc', 'sh', BOOT, name, etc, ...shared]
    const unshare = spawn('unshare', args, { env: { PATH: SYSTEM_PATH }, stdio: ['pipe', 'pipe', 'inherit'] })
    await Promise.race([once(unshare.stdout, 'data'), once(unshare, 'exit')])
    if (unshare.exitCode !== null) throw new Error(`the machine ${name} did not boot`)
    return new TestMachine(name, address, unshare)
  }

  get isOn(): boolean {
    return this.unshare.exitCode === null && this.unshare.signalCode === null
  }

  /** @returns the arguments with which nsenter(1) runs a program on this machine */
  enter(argv: readonly string[], cwd = '/'): string[] {
    return [`--target=${this.pid}`, ...NAMESPACES, `--wdns=${cwd}`, '--', ...argv]
  }

  /** Runs a short shell command as root. @returns its output @throws if it fails */
  sh(command: string): string {
    const env = { PATH: SYSTEM_PATH }
    return execFileSync('nsenter', this.enter(['sh', '-ec', command]), {
      env,
      encoding: 'utf8',
      stdio: 'pipe',
    })
  }

  /** Drops the packets that match, before the kernel reassembles fragments. Deleting the nftables table ends that. */
  drop(table: string, match: string): void {
    this.sh(`nft add table ${table}
      nft add chain ${table} in '{ type filter hook prerouting priority -500; }'
      nft 'add rule ${table} in ${match} drop'`)
  }

  /** Ends all its processes at once. Its cable is pulled first, so other machines get no FIN or RST. */
  async losePower(): Promise<void> {
    if (!this.isOn) return
    this.sh('ip link set eth0 down || true')
    const ended = once(this.unshare, 'exit')
    this.unshare.stdin!.end()
    await ended
  }
}
