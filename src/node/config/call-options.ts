/** Checks the options that a program passes to a call. */
import * as v from 'valibot'
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { checkRequest } from '../base/check-request.ts'
import { knownKeys, unknownKeys } from './schema-keys.ts'

/** The schema of an object that has any of these keys, and no other. */
export const optional = (entries: v.ObjectEntries): v.GenericSchema => v.partial(v.strictObject(entries))

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function checkCallOptions(call: string, schema: v.GenericSchema, options: unknown): void {
  const [path] = unknownKeys(schema, options)
  if (path !== undefined)
    throw new StackError('ERR_BAD_ARGUMENT', `${call} has no option "${path.join('.')}"`, {
      hint: didYouMean(String(path.at(-1)), knownKeys(schema, path.slice(0, -1))),
    })
  checkRequest(schema, options)
}
