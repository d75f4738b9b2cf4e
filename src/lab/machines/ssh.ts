/**
 * The engine `ssh`: one login on each of the hosts that the user names.
 *
 * If the user's `ProxyCommand` or the option `-J` names a jump host with `ControlMaster`, that host needs
 * `ControlPersist`. Otherwise the user's other logins through it can end with the lab.
 */
import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'
import { StackError } from '../../stack/base/errors.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import { shellQuoted } from '../../stack/base/text/shell.ts'
import type { CommandWords, Engine, EngineMachine, EngineTools } from './engine.ts'

/** These replace the settings of ssh_config(5) that are meant for a user's own logins, as scp(1) does. */
const OWN_SETTINGS = [
  // The launcher has no terminal to ask for a password on.
  'BatchMode=yes',
  // Other logins would share a master, and end with the lab. A master that exists already is still used.
  'ControlMaster=no',
  'RemoteCommand=none',
  'PermitLocalCommand=no',
  'ClearAllForwardings=yes',
  'ForwardX11=no',
  'Tunnel=no',
  // `--silence` decides when a machine is dead.
  'ServerAliveInterval=0',
  // The reason of a failed login must not be hidden.
  'LogLevel=INFO',
]
/** An ssh before 8.7 refuses these names. */
const NEWER_SETTINGS = ['SessionType=default', 'StdinNull=no', 'ForkAfterAuthentication=no']
/** Most jump hosts that are examined on the way to a host. A wrong configuration may have a loop. */
const JUMPS_MAX = 8

/** A host's settings by their names in lower case. */
type SshSettings = ReadonlyMap<string, string>

/** A failure gives no settings: the login will then report it, with the machine's name. */
async function readSshSettings(
  host: string,
  options: CommandWords,
  tools: EngineTools,
): Promise<SshSettings> {
  const text = await tools.run(['ssh', ...options, '-T', '-G', '--', host]).catch(() => '')
  return new Map([...text.matchAll(/^(\w+) (.*)$/gm)].map(([, name, value]) => [name!, value!]))
}

function ownOptions(settings: SshSettings): string[] {
  const known = NEWER_SETTINGS.filter(text => settings.has(text.split('=')[0]!.toLowerCase()))
  return [...OWN_SETTINGS, ...known].flatMap(text => ['-o', text])
}

/** @returns the option `-F` among the user's, which is the only one that ssh passes on to a jump host's login */
function configOption(options: CommandWords): string[] {
  const at = options.findLastIndex(word => word.startsWith('-F'))
  return at < 0 ? [] : options.slice(at, at + (options[at] === '-F' ? 2 : 1))
}

/**
 * The login on a jump host could become a master too. So this writes the command for it that ssh itself would.
 * @param jumps - the value of `ProxyJump`
 * @returns no option if no jump host has that danger
 */
async function jumpOptions(
  jumps: string | undefined,
  config: CommandWords,
  tools: EngineTools,
  depth = 0,
): Promise<string[]> {
  if (jumps === undefined || depth === JUMPS_MAX) return []
  const earlier = jumps.split(',')
  const last = earlier.pop()!.replace(/^(ssh:\/\/)?/, 'ssh://')
  const settings = await readSshSettings(last, config, tools)
  const before = await jumpOptions(earlier.join() || settings.get('proxyjump'), config, tools, depth + 1)
  const endsOthers = settings.get('controlmaster') !== 'false' && settings.get('controlpersist') === 'no'
  if (!endsOthers && before.length === 0) return []
  const jumpArgs = before.length === 0 && earlier.length > 0 ? ['-J', earlier.join()] : before
  const quoted = (words: CommandWords): string => words.map(shellQuoted).join(' ').replaceAll('%', '%%')
  const command = quoted(['ssh', ...config, '-o', 'ControlMaster=no', ...jumpArgs])
  return ['-o', `ProxyCommand=${command} -W '[%h]:%p' ${quoted([last])}`]
}

/** A name that a proxy looks up may mean nothing here. */
async function resolveAddress(settings: SshSettings): Promise<string | undefined> {
  const host = settings.get('hostname')
  if (host === undefined || isIP(host) !== 0) return host
  if (settings.has('proxyjump') || settings.has('proxycommand')) return undefined
  return (await lookup(host, { family: 4 }).catch(() => undefined))?.address
}

export const ssh: Engine = {
  takesHosts: true,

  count({ hosts, count = hosts.length }) {
    if (count === hosts.length) return count
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `--machines is ${count}, but --on names ${counted(hosts.length, 'host')}`,
      { hint: 'leave out --machines: with ssh, the lab uses every host that you name' },
    )
  },

  async acquire({ hosts, options }, tools) {
    const machines: EngineMachine[] = []
    for (const name of hosts) {
      const settings = await readSshSettings(name, options, tools)
      const jump = await jumpOptions(settings.get('proxyjump'), configOption(options), tools)
      // The first value of a setting counts, so the user's options win. A terminal would change the bytes.
      const login = ['ssh', ...options, '-T', ...ownOptions(settings), ...jump, '--', name]
      // The login shell of the host reads the command as one text.
      const command = (words: CommandWords): CommandWords => [...login, words.map(shellQuoted).join(' ')]
      machines.push({ name, address: await resolveAddress(settings), command })
    }
    return machines
  },
}
