# A Sidekiq job that reads before it writes, and so can credit twice. With an argument, this file enqueues it.
require "pg"
require "sidekiq"

class Credit
  include Sidekiq::Worker

  def perform(id)
    PG.connect(ENV.fetch("LOCKCOST_LEDGER")) do |db|
      next if db.exec_params("SELECT status FROM wallets WHERE id = $1", [id]).getvalue(0, 0) == "done"

      db.exec_params("UPDATE wallets SET balance = balance + 100, status = 'done' WHERE id = $1", [id])
    end
  end
end

Credit.perform_async(ARGV[0]) if $PROGRAM_NAME == __FILE__
