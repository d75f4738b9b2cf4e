/** The format of the files of `putnext bench copies --arm`. */
import type { AnyModule } from '../../../stack/streams/module.ts'

/** A module or the name of a built-in one, alone or with its options. */
type ArmModule = AnyModule | string | { readonly module: AnyModule | string; readonly options?: unknown }

/**
 * A variant (an arm) for `putnext bench copies --arm`, as the default export of its file. Omitted settings are those of
 * the variant `standard`.
 */
export interface BenchArm {
  readonly version: 1
  /** 2 to 24 lower-case letters, digits and hyphens, with a letter first. */
  readonly name: string
  /** The baseline: `standard` (default, no copies), `read-write` (calls that copy), or the name of another `--arm`. */
  readonly against?: string
  /**
   * Modules to push, in this order, on each connection and between IP and the device. An entry is a module, the name of
   * a built-in module, or `{ module, options }`. With `--inproc`, link modules run at both ends of the link.
   *
   * If a module throws or changes the data during the first transfers, the command fails. If it throws later, the
   * report lists the variant as not measured.
   */
  readonly modules?: { readonly connection?: readonly ArmModule[]; readonly link?: readonly ArmModule[] }
  /** `messages` (default) reads with `getmsg`, `copy` with `fill`. */
  readonly read?: 'messages' | 'copy'
  /** `messages` (default) writes with `putmsg`, `copy` with `write`, `owned` with `sendOwned`. */
  readonly write?: 'messages' | 'copy' | 'owned'
  /**
   * `mtu` is from 576 to 65,520 bytes, by default 1,500. `offload` is `segmentation` by default. Unless it is `none`,
   * the kernel may send large segments to the node.
   */
  readonly device?: { readonly mtu?: number; readonly offload?: 'none' | 'checksum' | 'segmentation' }
}

export type ArmIoModes = Required<Pick<BenchArm, 'read' | 'write'>>
