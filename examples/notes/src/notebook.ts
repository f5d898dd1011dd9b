import { createClient, type RealtimeChannel, type RealtimePostgresChangesPayload, type SupabaseClient } from '@supabase/supabase-js'
import type { WebSocketLikeConstructor } from '@supabase/supabase-js'
import ws from 'ws'

// For Node.js 20. A browser needs no transport.
const transport = ws as unknown as WebSocketLikeConstructor

export type Note = { id: number; owner: string; body: string }
export type Change = RealtimePostgresChangesPayload<Note>

/** One user's notes. No request names the owner: the table's row policy decides. */
export class Notebook {
  readonly client: SupabaseClient

  constructor(private url: string, private key: string, private token: string, vsn = '2.0.0') {
    this.client = createClient(url, key, { accessToken: async () => token, realtime: { vsn, transport } })
  }

  async list(): Promise<Note[]> {
    return (await this.client.from('notes').select().order('id').throwOnError()).data
  }

  async add(body: string): Promise<Note> {
    return (await this.client.from('notes').insert({ body }).select().single().throwOnError()).data
  }

  async remove(id: number): Promise<Note[]> {
    return (await this.client.from('notes').delete().eq('id', id).select().throwOnError()).data
  }

  async search(pattern: string): Promise<Note[]> {
    const { edges } = await this.graphql<{ edges: { node: Note }[] }>(
      'query($pattern: String) { result: notesCollection(filter: {body: {ilike: $pattern}}) { edges { node { id owner body } } } }',
      { pattern })
    return edges.map(edge => edge.node)
  }

  async edit(id: number, body: string): Promise<Note[]> {
    const { records } = await this.graphql<{ records: Note[] }>(
      'mutation($id: Int, $body: String) { result: updatenotesCollection(set: {body: $body}, filter: {id: {eq: $id}}) { records { id owner body } } }',
      { id, body })
    return records
  }

  /** Calls onSubscribed again after each reconnection, when changes may have been missed. */
  async watch(onChange: (change: Change) => void, onSubscribed: () => void): Promise<RealtimeChannel> {
    await this.client.realtime.setAuth()
    return this.client.channel('notes')
      .on<Note>('postgres_changes', { event: '*', schema: 'public', table: 'notes' }, onChange)
      .subscribe(status => status === 'SUBSCRIBED' && onSubscribed())
  }

  private async graphql<T>(query: string, variables: object): Promise<T> {
    const response = await fetch(`${this.url}/graphql/v1`, {
      method: 'POST',
      headers: { apikey: this.key, authorization: `Bearer ${this.token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ query, variables }),
    })
    const body = await response.json()
    if (!response.ok || body.errors) throw new Error(JSON.stringify(body))
    return body.data.result
  }
}
