# Runs the migrations of TABLES tables, or with the argument "dump" prints db/schema.rb.
require "active_record"

ActiveRecord::Base.establish_connection(adapter: "postgresql", database: "rails")
ActiveRecord::Migration.verbose = false

def migrate(&changes)
  migration = Class.new(ActiveRecord::Migration::Current) { define_method(:change, &changes) }
  ActiveRecord::Base.transaction { migration.new.migrate(:up) }
end

if ARGV == ["dump"]
  ActiveRecord::SchemaDumper.dump
  exit
end

tables = Integer(ENV.fetch("TABLES"))
tables.times do |i|
  migrate do
    create_table "items#{i}" do |t|
      t.string :name, null: false, index: { unique: true }
      t.text :note
      t.decimal :price, precision: 10, scale: 2, default: 0
      t.jsonb :settings
      t.references :parent, foreign_key: { to_table: "items#{i / 2}" }
      t.timestamps
    end
  end
end
tables.times do |i|
  migrate do
    add_column "items#{i}", :state, :integer, default: 0, null: false
    add_index "items#{i}", %i[state created_at]
    rename_column "items#{i}", :note, :remark
    change_column_default "items#{i}", :price, 1
    remove_column "items#{i}", :settings
  end
end
