/**
 * Routes a command through the port of `putnext socks`: most programs by environment variables, ssh by options. Prints
 * advice for programs known to ignore both.
 */

import { accessSync, constants, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, delimiter, join } from 'node:path'
import { shellQuoted } from '../../../stack/base/text/shell.ts'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'
import { findProgram } from '../../../stack/host/privilege.ts'

/** Programs that accept ssh's options. */
const SSH_PROGRAMS = ['ssh', 'scp', 'sftp']

/** @param port - the local SOCKS port */
function sshOptions(port: number): string[] {
  const program = [process.execPath, `${PACKAGE_ROOT}dist/cli/run/socks-connect.js`]
    .map(shellQuoted)
    .join(' ')
  const proxy = `${program.replaceAll('%', '%%')} ${port} %h %p`
  // Disable connection sharing: an existing master connection would bypass the proxy.
  return ['-o', 'ControlPath=none', '-o', `ProxyCommand=${proxy}`]
}

/**
 * Variables that would make some requests bypass the proxy. npm and pip prefer their own variables to the standard
 * ones.
 */
const OTHER_PROXIES =
  /^(?:(?:all|https?|ftps?|wss?|socks|grpc|no|no_grpc)_proxy|npm_config_(?:https?[_-]|no[_-]?)?proxy|pip_proxy|yarn_https?_proxy)$/i
/** curl prefers these to ALL_PROXY. */
const HTTP_PROXIES = ['http_proxy', 'https_proxy', 'HTTP_PROXY', 'HTTPS_PROXY']
/** Proxy variables of npm and pip. They also override a proxy in the user's .npmrc and pip.conf. */
const TOOL_PROXIES = ['npm_config_proxy', 'npm_config_https_proxy', 'PIP_PROXY']

const allSet = (names: readonly string[], value: string): Record<string, string> =>
  Object.fromEntries(names.map(name => [name, value]))

export interface ProxiedCommand {
  readonly words: readonly string[]
  readonly env: Readonly<Record<string, string>>
  /** Whether git, rsync and scripts will find our ssh wrapper. */
  readonly isSshFound: boolean
  /** Removes the command's temporary files. */
  end(): void
}

/**
 * Prepares a command to use the SOCKS port. git, rsync and scripts run the ssh in PATH with their own options, so this
 * puts an ssh wrapper in PATH that adds our options.
 */
export function throughSocks([program = '', ...rest]: readonly string[], port: number): ProxiedCommand {
  const proxy = `socks5h://127.0.0.1:${port}`
  const httpProxy = `http://127.0.0.1:${port}`
  const options = sshOptions(port)
  const folder = mkdtempSync(join(tmpdir(), 'putnext-socks-'))
  const end = (): void => rmSync(folder, { recursive: true, force: true })
  const path = process.env['PATH'] ?? ''
  /** @returns false if the script cannot run */
  const wrap = (name: string, before: string, words: readonly string[]): boolean => {
    const real = findProgram([name], path)
    if (real === null) return true
    const text = `#!/bin/sh\n${before}exec ${[real, ...words].map(shellQuoted).join(' ')} "$@"\n`
    writeFileSync(join(folder, name), text, { mode: 0o700 })
    return isRunnable(join(folder, name))
  }
  const isSshFound = SSH_PROGRAMS.map(name => wrap(name, '', options)).every(Boolean)
  // Keep curl on SOCKS, not the HTTP proxy: bytes pass unchanged, and a refused connection is an error, not a 502 page.
  wrap('curl', HTTP_PROXIES.map(name => `[ "$${name}" = ${httpProxy} ] && unset ${name}\n`).join(''), [])
  const isCurlByPath = program !== 'curl' && basename(program) === 'curl'
  return {
    // An ssh given by path bypasses the wrapper in PATH, so pass the options directly.
    words: [program, ...(SSH_PROGRAMS.includes(basename(program)) ? options : []), ...rest],
    env: {
      ...allSet(
        Object.keys(process.env).filter(name => OTHER_PROXIES.test(name)),
        '',
      ),
      ...allSet(HTTP_PROXIES, isCurlByPath ? proxy : httpProxy),
      ...allSet(TOOL_PROXIES, httpProxy),
      ...allSet(['ALL_PROXY', 'all_proxy'], proxy),
      PATH: `${folder}${delimiter}${path}`,
    },
    isSshFound,
    end,
  }
}

/** Whether a file can be executed. The temporary directory may be mounted noexec. */
function isRunnable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return true
  } catch {
    return false
  }
}

const FOR_NODE = 'run NODE -- COMMAND'
const FOR_PING = 'ping NODE ADDRESS'
const FOR_BYTES = 'nc NODE ADDRESS PORT'
const ALTERNATIVES: Readonly<Record<string, string>> = {
  node: FOR_NODE,
  ping: FOR_PING,
  ping6: FOR_PING,
  nc: FOR_BYTES,
  ncat: FOR_BYTES,
  netcat: FOR_BYTES,
  socat: FOR_BYTES,
  telnet: FOR_BYTES,
  iperf3: 'iperf NODE -c HOST',
}

/** Advice for a program that is known to ignore the variables; null for any other. */
export function socksAdvice(program: string, node: string): string | null {
  const name = basename(program)
  if (!Object.hasOwn(ALTERNATIVES, name)) return null
  const alternative = ALTERNATIVES[name]!.replace('NODE', node)
  return `${name} ignores ALL_PROXY: it connects from this host, not from ${node}. Use: putnext ${alternative}`
}
