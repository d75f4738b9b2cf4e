/** The modules that a node can push: the built-in ones, and the user's own. */
export { LAZY_MODULES, registerBuiltinModules } from './builtin-modules.ts'
export { checkCongestion, checkModules } from './check-modules.ts'
export { signatures } from './code-source.ts'
export { nameModules } from './module-names.ts'
export { findsPutnext } from './own-package.ts'
export { blameModules } from './stray-faults.ts'
