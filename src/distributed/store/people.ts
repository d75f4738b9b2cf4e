/** The users of a store, and their rights. */
export { peopleChangeText, peopleCommand, randomBytesOf } from './people/commands.ts'
export { People } from './people/people.ts'
export { Permit } from './people/permit.ts'
export { checkName, isValidName, ROOT } from './people/records.ts'
