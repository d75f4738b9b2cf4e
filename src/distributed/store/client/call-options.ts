/** The last parameter of the store's calls: their options, or only a holder. */
import type { Holder } from '../protocol/store-types.ts'
import type { StoreCallOptions } from './abortable.ts'
import { checkOptions, requireArgument } from './arguments.ts'

/** Options of the calls that change keys. In their place, these calls also take only the holder. */
export interface StoreChangeOptions extends StoreCallOptions {
  /** Makes the change conditional on a lease: it is refused if the lease has ended. */
  readonly holder?: Holder | null | undefined
}

const NONE: StoreChangeOptions = {}

/** @throws StackError `ERR_BAD_ARGUMENT` for an unknown option */
export function changeOptions(
  call: string,
  given: Holder | StoreChangeOptions | null | undefined,
): StoreChangeOptions {
  if (given == null) return NONE
  if ('cookie' in Object(given)) return { holder: given as Holder }
  requireArgument(
    typeof given === 'object',
    `${call} takes a holder or options`,
    'as in { holder: lease.holder, signal }',
  )
  checkOptions(call, given, ['holder', 'signal'])
  return given as StoreChangeOptions
}
