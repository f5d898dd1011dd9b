// Checks that two users never see each other's notes. run.sh sets the environment.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Change, type Note, Notebook } from './notebook.js'

const env = (name: string) => process.env[name] ?? assert.fail(`${name} is not set`)

async function until(condition: () => boolean) {
  for (const deadline = Date.now() + 60_000; !condition(); await sleep(20)) {
    assert(Date.now() < deadline, `timed out: ${condition}`)
  }
}

async function connect(url: string, token: string, vsn: string) {
  const user = { notes: new Notebook(url, env('API_KEY'), token, vsn), changes: [] as Change[], subscriptions: 0 }
  await user.notes.watch(change => user.changes.push(change), () => user.subscriptions++)
  await until(() => user.subscriptions > 0)
  return user
}
type User = Awaited<ReturnType<typeof connect>>

/** The writer creates, edits and removes a note, while the other user tries to reach it. */
async function checkPrivacy(writer: User, other: User) {
  const note = await writer.notes.add('draft')
  assert.deepEqual(await other.notes.list(), [])
  assert.deepEqual(await other.notes.search('%'), [])
  assert.deepEqual(await other.notes.edit(note.id, 'changed'), [])
  assert.deepEqual(await other.notes.remove(note.id), [])
  assert.equal((await other.notes.client.from('notes').insert({ owner: note.owner, body: 'forged' })).error?.code, '42501')
  assert.deepEqual(await writer.notes.list(), [note])
  assert.deepEqual(await writer.notes.search('%'), [note])
  const [edited] = await writer.notes.edit(note.id, 'final')
  await writer.notes.remove(note.id)
  await expectChanges(writer, [[{}, note], [note, edited], [edited, {}]])

  // Changes arrive in order, so any of the writer's would precede these.
  const own = await other.notes.add('own')
  await other.notes.remove(own.id)
  await expectChanges(other, [[{}, own], [own, {}]])
}

async function expectChanges(user: User, expected: Partial<Note>[][]) {
  await until(() => user.changes.length >= expected.length)
  assert.deepEqual(user.changes.splice(0).map(change => [change.old, change.new]), expected)
}

async function checkLobby(sender: User, receiver: User) {
  const heard: unknown[] = []
  const listening = receiver.notes.client.channel('lobby')
    .on('broadcast', { event: 'typing' }, message => heard.push(message.payload))
    .on('presence', { event: 'sync' }, () => {})
    .subscribe()
  const sending = sender.notes.client.channel('lobby', { config: { broadcast: { ack: true }, presence: { key: 'sender' } } }).subscribe()
  await until(() => listening.state === 'joined' && sending.state === 'joined')
  assert.equal(await sending.send({ type: 'broadcast', event: 'typing', payload: { by: 'socket' } }), 'ok')
  await sending.httpSend('typing', { by: 'HTTP' })
  assert.equal(await sending.track({ online: true }), 'ok')
  await until(() => 'sender' in listening.presenceState())
  assert.deepEqual(heard, [{ by: 'socket' }, { by: 'HTTP' }])
  await sender.notes.client.removeChannel(sending)
  await until(() => !('sender' in listening.presenceState()))
  await receiver.notes.client.removeChannel(listening)
}

async function check(where: string, users: User[]) {
  for (const [one, other] of [users, [...users].reverse()]) {
    await checkPrivacy(one, other)
    await checkLobby(one, other)
  }
  console.log(`ok ${where}: each user saw only their own notes by REST, GraphQL and WebSocket`)
}

const connectBoth = (a: string, b: string) => Promise.all([connect(a, env('TOKEN_A'), '1.0.0'), connect(b, env('TOKEN_B'), '2.0.0')])

const [leader, second, third] = env('URLS').split(' ')
await check('on the leader', await connectBoth(leader, leader))
const users = await connectBoth(second, third)
await check('through followers', users)
process.kill(Number(env('LEADER_PID')), 'SIGKILL')
await until(() => users.every(user => user.subscriptions > 1))
await check('after a failover', users)
process.exit()
