/** Finds the roots that programs trust on this machine, so that they keep them beside the root of the mocks. */

import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { attempt } from '../../base/attempt.ts'

/** The system's roots on Debian, Fedora, openSUSE and Alpine. */
export const SYSTEM_FILES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
]
const CERTIFICATE = /-----BEGIN ((?:TRUSTED |X509 )?CERTIFICATE)-----[^-]*-----END \1-----/g
/** Longest wait for git to list its settings, in ms. */
const GIT_MS = 10_000

/** The text of a regular file; empty for others, and if it cannot be read. */
const readRegularFile = (file: string): string =>
  attempt(() => (statSync(file).isFile() ? readFileSync(file, 'utf8') : '')) ?? ''

/** The certificates in a file, as PEM. A key beside them is left out. */
export const certificatesIn = (file: string): string[] => readRegularFile(file).match(CERTIFICATE) ?? []

/** The roots in a file, or in a folder of `openssl rehash`, which pip and `requests` accept in its place. */
export function rootsAt(path: string): string[] {
  try {
    const hashed = readdirSync(path).filter(name => /^[\da-f]{8}\.\d+$/.test(name))
    return hashed.flatMap(name => certificatesIn(join(path, name)))
  } catch {
    return certificatesIn(path)
  }
}

/** The files of `http.sslCAInfo`, also for single URLs. A variable would override all of these. */
function gitCaFiles(): string[] {
  const words = ['config', '--null', '--type=path', '--get-regexp', '^http\\..*sslcainfo$']
  const { stdout } = spawnSync('git', words, { encoding: 'utf8', timeout: GIT_MS })
  return (stdout ?? '').split('\0').flatMap(entry => entry.split('\n')[1] ?? [])
}

/** The files that programs read whatever the variables say, by their real paths. None of them holds a key. */
export function filesToCover(): string[] {
  const paths = [...SYSTEM_FILES, ...gitCaFiles()].filter(existsSync).map(path => realpathSync(path))
  return [...new Set(paths)].filter(
    path => certificatesIn(path).length > 0 && !/PRIVATE KEY/.test(readRegularFile(path)),
  )
}

/** The files of `cert` in pip's settings, which the variables of `requests` override. */
export function pipCaFiles(env: NodeJS.ProcessEnv, cwd: string): string[] {
  const { HOME = '', XDG_CONFIG_HOME = join(HOME, '.config'), VIRTUAL_ENV, PIP_CONFIG_FILE = [] } = env
  const folders = [
    '/etc',
    '/etc/xdg/pip',
    join(HOME, '.pip'),
    join(XDG_CONFIG_HOME, 'pip'),
    VIRTUAL_ENV ?? [],
  ]
  return [folders.flat().map(folder => join(folder, 'pip.conf')), PIP_CONFIG_FILE]
    .flat()
    .flatMap(file => [...readRegularFile(resolve(cwd, file)).matchAll(/^cert[ \t]*[=:][ \t]*(.*\S)/gm)])
    .map(([, path]) => path!.replace(/^~(?=\/)/, HOME))
}
