/** Runs etcdctl against one server, and takes out of its answers what differs from server to server. */
import type { Program } from '../tcp/program.ts'
import type { TcpSite } from '../tcp/site.ts'

/** Seconds for one command, after which it has failed. */
const LIMIT = '20'
const EXIT_TIMED_OUT = 124

export class Etcdctl {
  private readonly site: TcpSite
  private readonly endpoint: string
  /** What earlier commands said, by name. */
  private readonly said = new Map<string, string>()

  constructor(site: TcpSite, endpoint: string) {
    this.site = site
    this.endpoint = endpoint
  }

  /** Starts one that goes on until it is told to end. */
  begin(line: string): Program {
    const [command, input = ''] = line.split(' << ') as [string, string?]
    const program = this.site.run('etcdctl', ['--endpoints', this.endpoint, ...wordsOf(command)])
    program.write(input.replaceAll('|', '\n'))
    return program
  }

  /** Ends it as its user does. @returns as {@link run} */
  async end(program: Program): Promise<string> {
    program.kill('SIGINT')
    const { code, stdout, stderr } = await program.ended
    // The signal may meet a call that is under way.
    const complaints = stderr.replace(/^\{.*desc = context canceled"\}\n/gm, '')
    return this.neutral(`${stdout}${complaints}exit ${code}`)
  }

  /** @returns its output, what it complains about, and its exit code, as text */
  async run(line: string): Promise<string> {
    const [command, input = ''] = line.split(' << ') as [string, string?]
    const args = wordsOf(command).map(word => this.said.get(word) ?? word)
    const program = this.site.run('timeout', [LIMIT, 'etcdctl', '--endpoints', this.endpoint, ...args])
    program.child.stdin!.end(input.replaceAll('|', '\n'))
    const { code, stdout, stderr } = await program.ended
    // Two servers that both say nothing would seem to agree.
    if (code === EXIT_TIMED_OUT) throw new Error(`etcdctl ${line}: no end within ${LIMIT} s`)
    const lease = /lease ([\da-f]+) granted|"ID":(\d+)/.exec(stdout)
    if (args[0] === 'lease' && args[1] === 'grant' && lease !== null)
      this.said.set('LEASE', lease[1] ?? BigInt(lease[2]!).toString(16))
    if (command === 'member list') this.said.set('MEMBER', stdout.split(',')[0]!)
    const told = stderr.split('\n').map(complaintOf)
    return this.neutral([stdout, ...told, `exit ${code}`].filter(text => text !== '').join('\n'))
  }

  private neutral(text: string): string {
    const lease = this.said.get('LEASE')
    const member = this.said.get('MEMBER')
    const known = [
      ...(lease === undefined
        ? []
        : [[lease, 'LEASE'] as const, [BigInt(`0x${lease}`).toString(), 'LEASE'] as const]),
      ...(member === undefined
        ? []
        : [[member, 'MEMBER'] as const, [BigInt(`0x${member}`).toString(), 'MEMBER'] as const]),
      [this.endpoint, 'ENDPOINT'] as const,
    ]
    let neutral = text
    for (const [value, name] of known) neutral = neutral.replaceAll(value, name)
    return (
      neutral
        // Its help names what it would ask by default.
        .replace('--endpoints=[127.0.0.1:2379]', '--endpoints=[ENDPOINT]')
        .replace(/http:\/\/[\w.:[\]]+/g, 'URL')
        .replace(
          /("?(?:cluster_?id|member_?id|raft_?term|raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|leader)"? ?: ?)\d+/gi,
          '$1N',
        )
        .replace(/remaining\(\d+s\)|"ttl":\d+/g, 'REMAINING')
        // In etcd they have no order.
        .replace(/keys\(\[(.*)\]\)/, (_, keys: string) => `keys ${keys.split(' ').sort().join(' ')}`)
        .replace(/"keys":\[(.*?)\]/, (_, keys: string) => `"keys":[${keys.split(',').sort().join()}]`)
        // Debian's etcd is older than the one whose interface we have.
        .replace(/\b3\.[45]\.\d+\b/g, 'VERSION')
        // The text has one character for each byte, so µ is the two bytes of its UTF-8.
        .replace(/took = [\d.]+(?:n|\xc2\xb5|m)?s/g, 'took')
        .replace(/([ /])[\da-f]{12,16}\b/g, '$1ID')
        .replace(/\d+(\.\d+)? [kM]?B, true/g, 'SIZE, true')
        .replace(/true, false, \d+, \d+, \d+,/g, 'true, false, N, N, N,')
    )
  }
}

/** The command's own log says when, where and whom it asked. */
export function complaintOf(line: string): string {
  if (!line.startsWith('{')) return line
  const { msg, error } = JSON.parse(line) as { readonly msg: string; readonly error?: string }
  return `${msg}: ${error}`
}

const wordsOf = (line: string): string[] =>
  Array.from(line.matchAll(/"([^"]*)"|(\S+)/g), ([, quoted, plain]) => quoted ?? plain!)
