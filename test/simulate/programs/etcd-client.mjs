// A client of etcd that watches one key. The arguments are the members.
import { Etcd3 } from 'etcd3'

export const etcd = new Etcd3({
  hosts: process.argv.slice(2).map(name => `${name}:2379`),
  defaultCallOptions: ({ isStream }) => (isStream ? {} : { deadline: Date.now() + 5000 }),
})

export const watched = []
const watcher = await etcd.watch().key('drink').create()
watcher.on('put', ({ value }) => watched.push(String(value)))
