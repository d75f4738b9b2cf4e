/** The candidates of `putnext bench exec`: programs that give a command a network through the host's sockets. */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { processesInside } from '../../../lab/state/marks.ts'
import { enterArgv } from '../../../stack/host/enter.ts'
import { compiledFile } from '../../../stack/host/package-path.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { setSysctl } from '../../../stack/host/sysctl.ts'
import { tuneKernel } from '../harness/network.ts'
import { type PeerSite, spawnIn } from '../harness/peers.ts'
import { BenchProcess } from '../harness/processes.ts'

export interface ExecRelay {
  readonly name: string
  readonly title: string
  readonly isBaseline: boolean
  /** Words before the `--` and the command. */
  readonly argv: readonly string[]
}

/** MTU at which both peers are fastest: they have no offload. */
const MTU = 65_520

/** slirp4netns starts no command. The helper `$1` runs it in the namespace `$0`. It ends with this shell. */
const SLIRP = `coproc "$1" join-network "$0" -- slirp4netns -c --mtu=${MTU} -e 0 -r 3 $$ tap0 3>&1 >/dev/null
shift 2; read -n1 <&$COPROC && "$@"; exit`
/** Without forwarded ports pasta splices nothing, so all passes its tap device. */
const PASTA = `pasta -q -f -4 --config-net --runas 0 -m ${MTU} -t none -u none -T none -U none`

/** Debian's pasta does not know its own version, so its package is asked. */
function detectVersion(program: string, debianPackage: string): string {
  const printedVersion = (command: string, ...args: string[]): string | undefined =>
    /^.*?[ \t](\d\S*)/.exec(spawnSync(command, args, { encoding: 'utf8' }).stdout ?? '')?.[1]
  return (
    printedVersion(program, '--version') ??
    printedVersion('dpkg-query', '-W', debianPackage) ??
    'of unknown version'
  )
}

/** Putnext, and the peers that are installed. @param state - directory for the control socket */
export function findRelays({ namespace }: PeerSite, state: string): ExecRelay[] {
  const peer = (name: string, debianPackage: string, argv: string[]): ExecRelay[] =>
    findProgram([name]) === null
      ? []
      : [
          {
            name,
            title: `${name} ${detectVersion(name, debianPackage)}, MTU ${MTU}`,
            isBaseline: true,
            argv,
          },
        ]
  const inNewNetwork = enterArgv(['network'])
  const words = ['env', `PUTNEXT_STATE_DIR=${state}`, process.execPath, compiledFile('cli/main.js'), 'exec']
  return [
    { name: 'putnext', title: 'putnext exec, MTU 1500', isBaseline: false, argv: words },
    ...peer('slirp4netns', 'slirp4netns', [...inNewNetwork, 'bash', '-c', SLIRP, namespace, inNewNetwork[0]]),
    ...peer('pasta', 'passt', PASTA.split(' ')),
  ]
}

/**
 * Configures the kernel on one side of a relay, and turns off TIME-WAIT there. Closed connections would otherwise hold
 * their ports for a minute, and later rounds would measure the kernel's search for a free port.
 */
export function tuneRelayEnd(site: PeerSite): void {
  tuneKernel(site)
  setSysctl(site.shim, site.namespace, 'net.ipv4.tcp_max_tw_buckets', 0)
}

/** A relay whose command only waits, so that loads can run in its namespace. */
export class RelayProcess extends BenchProcess {
  private readonly host: PeerSite
  private readonly argv: readonly string[]
  /** Namespace of the command, once it has started. */
  inside!: PeerSite

  constructor(host: PeerSite, argv: readonly string[]) {
    super()
    this.host = host
    this.argv = argv
  }

  async start(): Promise<void> {
    const [program, ...args] = [...this.argv, '--', 'sh', '-c', 'stat -Lc %d:%i /proc/self/ns/net; exec cat']
    const child = this.adopt(spawnIn(this.host, program!, args, {}))
    // pasta's command has process ids of its own, so it is found by its namespace.
    const [identity] = await this.raceExit(once(child.stdout!, 'data'))
    const [first] = processesInside(new Set([String(identity).trim()]))
    this.inside = { shim: this.host.shim, namespace: `/proc/${first!.pid}/ns/net` }
    tuneRelayEnd(this.inside)
  }

  override stop(): Promise<unknown> {
    this.child?.stdin?.destroy()
    return super.stop()
  }
}
