/** The hooks with which a feature declares its services, and the side effects of its options. */

import type { ServiceInfo } from './declaration.ts'

export interface DeclarationHooks {
  /** Its services by their keys under `services`, in start order. */
  readonly services?: Readonly<Record<string, ServiceInfo>>
  /** Side effects and secrets of its keys, and of its services' options. */
  readonly effects?: OptionEffects
}

/**
 * The options that do, or hold, more than a plain setting, as `services.files.directory`. `*` stands for any key or
 * item of a list. A test fails for each option that accepts a path and is not listed.
 */
export interface OptionEffects {
  /** Options that run programs without a signature, or let local programs into the node's memory. */
  readonly runs?: readonly string[]
  /** Options that name a file which the node writes, or let clients name one. */
  readonly writes?: readonly string[]
  /** Options that choose files for clients to read, which may be the node's key. */
  readonly serves?: readonly string[]
  /** Options that accept a path and do none of this: text, files that are read and not passed on, and verified code. */
  readonly harmless?: readonly string[]
  /** Options whose values no report shows. */
  readonly secret?: readonly string[]
  /** Lists of a program and its arguments. Any argument may be a password, as in `ipmitool -P`, so all are secrets. */
  readonly commands?: readonly string[]
  /** Maps of options for a module or a user's service. They have no schema here, so a secret is known by its name. */
  readonly foreign?: readonly string[]
  /** Options with which a node takes programs, their arguments or access to files from a store. */
  readonly takesWork?: readonly string[]
  /** Options that choose that store, or who may put work into it. */
  readonly choosesWork?: readonly string[]
}
