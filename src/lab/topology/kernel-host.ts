/** The keys of a lab file for a node's Linux programs, and those that only kernel hosts have. */
import { resolve } from 'node:path'
import * as v from 'valibot'
import { byName } from '../../node/services/options.ts'
import type { ReportDiagnostic } from './diagnostics.ts'

export interface HostSettings {
  readonly env?: Readonly<Record<string, string>>
  readonly sysctls?: Readonly<Record<string, string>>
  /** Absolute path of the folder in which the host's programs run. */
  readonly workdir?: string
  /** Name or number of the user as whom the node's programs run. */
  readonly user?: string
  /** Shell command that succeeds once the node is ready, or the number of a TCP port on which it then listens. */
  readonly ready?: string
  readonly image?: string
}

const text = v.pipe(v.string(), v.regex(/^[^\0]*$/, 'must not contain a NUL'))
const filled = v.pipe(text, v.nonEmpty('must not be empty'))
const scalar = v.pipe(
  v.union([text, v.number(), v.boolean()], 'must be text or a number'),
  v.transform(value => String(value)),
)
const textOr = (number: v.GenericSchema<number>, message: string) =>
  v.pipe(
    v.union([filled, number], message),
    v.transform(value => String(value)),
  )
const variable = v.pipe(v.string(), v.regex(/^[A-Za-z_]\w*$/, 'a variable has letters, digits and _'))
const sysctl = v.pipe(
  v.string(),
  v.regex(
    /^net([./][\w-]+)+$/,
    'a host has only the settings under net., as net.ipv4.tcp_ecn; others would change the whole machine',
  ),
)

export const namedTexts = byName(variable, scalar)

export const hostEntries = {
  env: v.pipe(v.optional(namedTexts), v.description("Variables of the node's Linux programs")),
  sysctls: v.pipe(
    v.optional(byName(sysctl, scalar)),
    v.description("Settings of a linux host's network namespace, as {net.ipv4.tcp_ecn: 1}"),
  ),
  workdir: v.pipe(
    v.optional(filled),
    v.description("Folder of the node's Linux programs, relative to the lab file; the caller's if left out"),
  ),
  user: v.pipe(
    v.optional(
      textOr(v.pipe(v.number(), v.integer(), v.minValue(0)), 'must be the name or number of a user'),
    ),
    v.description("User of the node's Linux programs, such as postgres; root if left out"),
  ),
  ready: v.pipe(
    v.optional(
      textOr(
        v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65_535)),
        'must be a command or a port',
      ),
    ),
    v.description(
      'Readiness check after exec: a TCP port on which a program must listen, or a shell command that is repeated until it succeeds. The node then counts as healthy',
    ),
  ),
  image: v.pipe(
    v.optional(v.pipe(v.string(), v.regex(/^\w[\w./:@-]*$/, 'must name an image, as localhost/web:1'))),
    v.description("Local podman image. The linux host's programs run in a container from this image"),
  ),
}

type HostInput = { readonly kind: string } & {
  readonly [K in keyof HostSettings]?: HostSettings[K] | undefined
}

/** @returns the field `host` of a lab's node; none if the file has none of its keys */
export function hostField(
  name: string,
  node: HostInput | null | undefined,
  directory: string,
  complain: ReportDiagnostic,
): { readonly host?: HostSettings } {
  const keys = (Object.keys(hostEntries) as (keyof HostSettings)[]).filter(key => node?.[key] !== undefined)
  if (!node || keys.length === 0) return {}
  for (const key of node.kind === 'linux' ? [] : keys)
    if (key === 'sysctls' || key === 'image')
      complain(['nodes', name, key], `${key} is for nodes of kind linux`)
    else if (node.kind === 'switch') complain(['nodes', name, key], `a switch has no ${key}`)
  const host: HostSettings = Object.fromEntries(keys.map(key => [key, node[key]]))
  return { host: host.workdir === undefined ? host : { ...host, workdir: resolve(directory, host.workdir) } }
}
