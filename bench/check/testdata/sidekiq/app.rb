# A Sidekiq job that reads before it writes, and so can credit twice. With an argument, this file enqueues it.
require "pg"
require "sidekiq"

# Every tenth poll also looks for dead processes. That is too rare to be seen while the service is idle, so a check
# that happens to record it takes it for steps of the request, and has no result for those steps.
Sidekiq.configure_server do
  require "sidekiq/api"
  Sidekiq::ProcessSet.prepend(Module.new { def cleanup = 0 })
end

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
