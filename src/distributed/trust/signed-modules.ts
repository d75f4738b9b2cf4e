/** Signed code: to check it, and to import it from memory. */
export {
  mountPackage,
  prepareImport,
  prepareVerified,
  type VerifiedModule,
} from './signatures/memory-import.ts'
export { locateBeside, SignedCode } from './signatures/signed-code.ts'
