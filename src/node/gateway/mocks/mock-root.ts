/** The root that certifies the mocks of one run, and the variables and files that make programs trust it. */

import { chmodSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { rootCertificates } from 'node:tls'
import type { Features } from '../../features.ts'
import { type MockIssuer, securityOf } from '../../security.ts'
import { certificatesIn, filesToCover, pipCaFiles, rootsAt, SYSTEM_FILES } from './known-roots.ts'

export interface MockRoot extends MockIssuer {
  /** Temporary folder with the files that the variables name. */
  readonly folder: string
  /** Files of roots, each with the text that the guest sees there. */
  readonly files: Readonly<Record<string, string>>
  /** Returns the variables with this root added to those that they name. */
  environment(env: NodeJS.ProcessEnv, cwd?: string): NodeJS.ProcessEnv
  close(): void
}

/** Variables of libraries that bring Mozilla's roots with them. */
const BUNDLED_CA_VARIABLES = ['REQUESTS_CA_BUNDLE', 'HTTPLIB2_CA_CERTS', 'GRPC_DEFAULT_SSL_ROOTS_FILE_PATH']
/** Variables that win over a program's settings, and so are never added. */
const OVERRIDING_VARIABLES = [
  'GIT_SSL_CAINFO',
  'PIP_CERT',
  'AWS_CA_BUNDLE',
  'CARGO_HTTP_CAINFO',
  'npm_config_cafile',
]

/** For each variable to set, the roots that its readers would have on the host. */
function rootsByVariable(env: NodeJS.ProcessEnv, cwd: string, system: string[]): Map<string, string[]> {
  const read = (path: string): string[] => rootsAt(resolve(cwd, path))
  const named = (name: string): string[] | undefined => (env[name] ? read(env[name]) : undefined)
  const ofConda = env['CONDA_PREFIX'] ? read(`${env['CONDA_PREFIX']}/ssl/cacert.pem`) : []
  const ofOpenSsl = named('SSL_CERT_FILE') ?? [...system, ...ofConda]
  const bundled = [...ofOpenSsl, ...system, ...rootCertificates]
  const roots = new Map<string, string[]>([
    ['PUTNEXT_MOCK_ROOT', []],
    ['NODE_EXTRA_CA_CERTS', []],
    ['SSL_CERT_FILE', ofOpenSsl],
    ...BUNDLED_CA_VARIABLES.map(name => [name, bundled] as const),
    ['REQUESTS_CA_BUNDLE', named('CURL_CA_BUNDLE') ?? [...bundled, ...pipCaFiles(env, cwd).flatMap(read)]],
  ])
  // With this variable, curl ignores SSL_CERT_DIR.
  if (!env['SSL_CERT_DIR']) roots.set('CURL_CA_BUNDLE', ofOpenSsl)
  for (const name of [
    'NODE_EXTRA_CA_CERTS',
    'CURL_CA_BUNDLE',
    ...BUNDLED_CA_VARIABLES,
    ...OVERRIDING_VARIABLES,
  ])
    if (env[name]) roots.set(name, read(env[name]))
  return roots
}

/** @returns null if no feature makes certificates */
export async function openMockRoot(features: Features): Promise<MockRoot | null> {
  const issuer = await securityOf(features)?.makeMockIssuer()
  if (issuer === undefined) return null
  const withMockRoot = (roots: readonly string[]): string =>
    [...new Set(roots), issuer.certificate].join('\n')
  const systemFile = SYSTEM_FILES.find(existsSync)
  const system = systemFile === undefined ? [...rootCertificates] : certificatesIn(systemFile)
  const files = Object.fromEntries(filesToCover().map(path => [path, withMockRoot(certificatesIn(path))]))
  const folder = mkdtempSync(join(tmpdir(), 'putnext-roots-'))
  // A process that changes its user must still read its roots.
  chmodSync(folder, 0o755)
  const written = new Map<string, string>()
  const fileWith = (text: string): string => {
    if (written.has(text)) return written.get(text)!
    const file = join(folder, `${written.size}.pem`)
    writeFileSync(file, text)
    chmodSync(file, 0o444)
    written.set(text, file)
    return file
  }
  const environment = (env: NodeJS.ProcessEnv, cwd = '.'): NodeJS.ProcessEnv => {
    const roots = [...rootsByVariable(env, cwd, system)]
    return { ...env, ...Object.fromEntries(roots.map(([name, had]) => [name, fileWith(withMockRoot(had))])) }
  }
  const close = (): void => rmSync(folder, { recursive: true, force: true })
  return { ...issuer, folder, files, environment, close }
}
