# Enqueues Sidekiq jobs at the URL in its argument, and checks that a worker process runs them all.
require 'sidekiq'
require 'sidekiq/api'

class Count
  include Sidekiq::Worker

  def perform(number)
    Sidekiq.redis { |redis| redis.sadd('done', [number]) }
  end
end

if $PROGRAM_NAME == __FILE__
  ENV['REDIS_URL'] = ARGV.fetch(0)
  10.times { |number| Count.perform_async(number) }
  Sidekiq::Client.push_bulk('class' => Count, 'args' => (10...50).map { |number| [number] })
  Count.perform_in(3600, -1)
  stats = Sidekiq::Stats.new
  abort "#{stats.enqueued} jobs are enqueued and #{stats.scheduled_size} scheduled" unless [stats.enqueued, stats.scheduled_size] == [50, 1]

  worker = spawn('sidekiq', '-r', File.expand_path(__FILE__))
  finished = 1200.times.any? do
    sleep 0.05
    Sidekiq.redis { |redis| redis.scard('done') } == 50
  end
  Process.kill('TERM', worker)
  abort 'the worker failed, or did not run all jobs' unless Process.wait2(worker).last.success? && finished
end
